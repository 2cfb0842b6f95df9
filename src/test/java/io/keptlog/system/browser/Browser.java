// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.logging.Level;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.openqa.selenium.By;
import org.openqa.selenium.ElementClickInterceptedException;
import org.openqa.selenium.ElementNotInteractableException;
import org.openqa.selenium.Keys;
import org.openqa.selenium.NoSuchElementException;
import org.openqa.selenium.OutputType;
import org.openqa.selenium.StaleElementReferenceException;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;
import org.openqa.selenium.interactions.Actions;
import org.openqa.selenium.logging.LogType;
import org.openqa.selenium.logging.LoggingPreferences;
import org.openqa.selenium.support.ui.FluentWait;

/**
 * Chromium without a window, looking at the console of one server. Owns the browser's processes. One thread. Every look waits until what
 * it looks for is there, with a deadline; what is replaced meanwhile is looked for again.
 */
final class Browser implements AutoCloseable {
    private static final Duration DEADLINE = Duration.ofSeconds(60);
    private static final Duration PAUSE = Duration.ofMillis(100);
    /** Where screenshots are left, to be looked at. */
    private static final Path SCREENS = Path.of("target", "console-screens");

    /** This build has the same engine as the whole browser, but does not start or draw the browser's own windows. */
    private static final String CHROMIUM = "chromium-headless-shell";

    /** The real program comes first, because the driver would end only Debian's script, and not its browser. */
    private static final List<String> PLACES = List.of("/usr/lib/chromium/", "/usr/bin/", "/usr/local/bin/");

    private final ChromeDriver driver;
    private String address;

    private Browser(ChromeDriver driver, String address) {
        this.driver = driver;
        this.address = address;
    }

    /** Skips the test, with the reason, where there is no Chromium (Debian's packages chromium-headless-shell and chromium-driver). */
    static void requireChromium() {
        assumeTrue(program(CHROMIUM).isPresent(), "skipped: the package " + CHROMIUM + " is not installed");
        assumeTrue(program("chromedriver").isPresent(), "skipped: the package chromium-driver is not installed");
    }

    private static Optional<Path> program(String name) {
        return PLACES.stream()
                .map(p -> Path.of(p + name))
                .filter(Files::isExecutable)
                .findFirst();
    }

    static Browser open(int port) {
        var options = new ChromeOptions();
        options.setBinary(program(CHROMIUM).orElseThrow().toFile());
        options.addArguments(
                // In a container the sandbox of Chromium cannot be made; the page is our own.
                "--no-sandbox",
                "--disable-dev-shm-usage",
                "--disable-gpu",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update");
        var logs = new LoggingPreferences();
        logs.enable(LogType.BROWSER, Level.ALL);
        options.setCapability("goog:loggingPrefs", logs);
        var service = new ChromeDriverService.Builder()
                .usingDriverExecutable(program("chromedriver").orElseThrow().toFile())
                .usingAnyFreePort()
                .build();
        var driver = new ChromeDriver(service, options);
        driver.manage().timeouts().scriptTimeout(DEADLINE).pageLoadTimeout(DEADLINE);
        var browser = new Browser(driver, "http://127.0.0.1:" + port + "/");
        browser.window(1280, 900);
        return browser;
    }

    // --- where it is ---

    /** The console as somebody sees it who was never there. */
    void openAsAStranger() {
        if (Objects.requireNonNull(driver.getCurrentUrl()).startsWith(address)) {
            driver.executeScript("sessionStorage.clear(); localStorage.clear()");
        }
        driver.get(address);
        find("form[aria-label='Log in']");
    }

    /** Goes on with the console of another server. */
    void visit(int port) {
        address = "http://127.0.0.1:" + port + "/";
        openAsAStranger();
    }

    /** Another page of the server. */
    void address(String path) {
        driver.get(address + path);
    }

    void reload() {
        driver.navigate().refresh();
    }

    /** Goes to a page of the console and waits until it is shown. */
    void page(String hash) {
        // The event is sent at once. The browser would send it later, and the previous page could arrive before that.
        driver.executeScript(
                "window.arrived = false; document.addEventListener('keptlog:page', () => { window.arrived = true; },"
                        + " {once: true}); if (location.hash !== arguments[0]) history.pushState(null, '', arguments[0]);"
                        + " dispatchEvent(new HashChangeEvent('hashchange'))",
                "#" + hash);
        awaitTrue("return window.arrived");
    }

    void window(int width, int height) {
        driver.executeCdpCommand(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
    }

    /** What the system prefers: light or dark. */
    void system(String scheme) {
        driver.executeCdpCommand(
                "Emulation.setEmulatedMedia",
                Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", scheme))));
    }

    // --- what it sees ---

    WebElement find(String css) {
        return waiting("nothing is there: " + css).until(d -> {
            WebElement element = driver.findElement(By.cssSelector(css));
            return element.isDisplayed() ? element : null;
        });
    }

    List<WebElement> all(String css) {
        return driver.findElements(By.cssSelector(css));
    }

    /** The innermost visible element of a kind with this text. */
    WebElement find(String css, String text) {
        return waiting("no " + css + " with the text " + text).until(d -> mayShow(css, text)
                .filter(e -> e.getText().strip().equals(text) && e.isDisplayed())
                .findFirst()
                .orElse(null));
    }

    void awaitText(String css, String text) {
        waiting(css + " does not contain: " + text)
                .until(d -> mayShow(css, text).anyMatch(e -> e.getText().contains(text)));
    }

    /** Lets the page narrow the elements down, because each question about one element is a call to the driver. */
    private Stream<WebElement> mayShow(String css, String text) {
        Object found = driver.executeScript(
                "const bare = (text) => text.replace(/\\s/g, '').toLowerCase(), wanted = bare(arguments[1]);"
                        + " return [...document.querySelectorAll(arguments[0])].filter((element) =>"
                        + " [element.innerText ?? '', element.textContent].some((text) => bare(text).includes(wanted)))",
                css,
                text);
        return ((List<?>) Objects.requireNonNull(found)).stream().map(WebElement.class::cast);
    }

    void awaitGone(String css) {
        waiting("still there: " + css)
                .until(d -> driver.findElements(By.cssSelector(css)).isEmpty());
    }

    void awaitTrue(String script) {
        waiting("not true: " + script).until(d -> Boolean.TRUE.equals(driver.executeScript(script)));
    }

    Object run(String script, Object... arguments) {
        return driver.executeScript(script, arguments);
    }

    /** The body of an async function; its promise's value. */
    Object await(String script, Object... arguments) {
        return driver.executeAsyncScript(
                "const done = arguments[arguments.length - 1]; (async (...arguments) => {" + script
                        + "})(...arguments).then(done, (e) => done(`failed: ${e.stack ?? e}`))",
                arguments);
    }

    /** Sends a command of Chromium's DevTools protocol. */
    Map<String, Object> devTools(String command, Map<String, Object> parameters) {
        return driver.executeCdpCommand(command, parameters);
    }

    // --- what it does ---

    void button(String text) {
        button("", text);
    }

    /** A button within something. */
    void button(String within, String text) {
        click(within + " button", text);
    }

    void click(String css) {
        click(css, () -> find(css));
    }

    void click(String css, String text) {
        click(css + " " + text, () -> find(css, text));
    }

    /** Waits while the element is replaced, covered by a notice, or busy with the previous click. In each case no click has reached it. */
    private void click(String what, Supplier<WebElement> lookUp) {
        waiting("cannot be clicked: " + what)
                .ignoring(ElementNotInteractableException.class)
                .until(d -> {
                    WebElement element = lookUp.get();
                    if ("true".equals(element.getDomAttribute("aria-disabled"))) {
                        return false;
                    }
                    try {
                        element.click();
                        return true;
                    } catch (ElementClickInterceptedException covered) {
                        // The driver does not scroll to what lies under the page's fixed header.
                        driver.executeScript("arguments[0].scrollIntoView({block: 'center'})", element);
                        throw covered;
                    }
                });
    }

    /** Types into the control with this name, in place of what is there. */
    void type(String name, String text) {
        waiting("cannot be typed into: " + name).until(d -> {
            WebElement control = find("[name='" + name + "']");
            control.clear();
            control.sendKeys(text);
            return true;
        });
    }

    void typeNewPassword(String name, String password) {
        type(name, password);
        type("repeat", password);
    }

    /** Opens every message in the list, without looking whether it is behind something. */
    void openMessages() {
        driver.executeScript(
                "document.querySelectorAll('.opener[aria-expanded=false]').forEach((opener) => opener.click())");
    }

    void choose(String name, String value) {
        click("select[name='" + name + "'] option[value='" + value + "']");
    }

    void press(CharSequence... keys) {
        new Actions(driver).sendKeys(keys).perform();
    }

    /** Tab until the focus is on an element with this text or label. */
    void tabTo(String text) {
        for (int i = 0; i < 60; i++) {
            press(Keys.TAB);
            Object focused = driver.executeScript("const e = document.activeElement;"
                    + " return (e.getAttribute('aria-label') ?? e.labels?.[0]?.textContent ?? e.textContent).trim()");
            if (text.equals(focused)) {
                return;
            }
        }
        throw new AssertionError("not reached with Tab: " + text);
    }

    void logIn(String username, String password) {
        type("username", username);
        type("password", password);
        button("Log in");
    }

    // --- what it keeps ---

    /** With {@code -Dscreenshots=true}, saves the whole page as a picture in target/console-screens. */
    void screenshot(String name) {
        if (!Boolean.getBoolean("screenshots")) {
            return;
        }
        try {
            Files.createDirectories(SCREENS);
            Files.write(SCREENS.resolve(name + ".png"), driver.getScreenshotAs(OutputType.BYTES));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Fails if the page is wider than a phone, and takes a {@link #screenshot} at that width and at a desktop's. */
    void screenshotsAtBothWidths(String name) {
        window(390, 1400);
        awaitTrue("return document.documentElement.scrollWidth <= innerWidth");
        screenshot(name + "-390");
        window(1280, 900);
        screenshot(name + "-1280");
    }

    /** What the browser has complained about since the last time. */
    List<String> complaints() {
        return driver.manage().logs().get(LogType.BROWSER).getAll().stream()
                .filter(e -> e.getLevel().intValue() >= Level.WARNING.intValue())
                .map(e -> e.getMessage())
                .toList();
    }

    boolean hasCookies() {
        return !driver.manage().getCookies().isEmpty();
    }

    private FluentWait<ChromeDriver> waiting(String what) {
        return new FluentWait<>(driver)
                .withTimeout(DEADLINE)
                .pollingEvery(PAUSE)
                .ignoring(NoSuchElementException.class)
                .ignoring(StaleElementReferenceException.class)
                .withMessage(() ->
                        what + "\n" + driver.findElement(By.tagName("body")).getText());
    }

    @Override
    public void close() {
        driver.quit();
    }

    /**
     * axe-core in the page that is shown. The script is the one of the build's dependency, or a newer one by
     * {@code -Daxe.script=…/axe.min.js} ({@code npm pack axe-core}). It stays in the page until that is loaded again.
     */
    static final class Axe {
        private final Browser browser;

        Axe(Browser browser) {
            this.browser = browser;
            // As a function's body, run by the driver: the page's own policy would rightly refuse it.
            browser.run(script() + "; window.axe = window.axe ?? axe;");
        }

        private static String script() {
            @Nullable String newer = System.getProperty("axe.script");
            try {
                if (newer != null && !newer.isEmpty()) {
                    return Files.readString(Path.of(newer));
                }
                try (InputStream in = Objects.requireNonNull(Axe.class.getResourceAsStream("/axe.min.js"))) {
                    return new String(in.readAllBytes(), StandardCharsets.UTF_8);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        /** Fails with every serious or critical fault of what is shown now. */
        void requireNoSeriousFault(String what) {
            Object found = browser.await("const r = await axe.run(document, {resultTypes: ['violations']});"
                    + " return r.violations.filter((v) => v.impact === 'serious' || v.impact === 'critical')"
                    + ".flatMap((v) => v.nodes.map((n) => `${v.id}: ${n.html} ${n.failureSummary}`))");
            assertThat(found).as(what).isEqualTo(List.of());
        }
    }
}
