// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.browser.Browser.Axe;
import io.keptlog.system.harness.Await;
import io.keptlog.system.harness.Client;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.Keys;

/** The console for every eye, hand and window: keyboard, themes, narrow windows, axe, and what a load costs. */
class ConsoleLooksIT extends ConsoleFixture {
    private static final int TRANSFER_MAX_BYTES = 500_000;
    private static final int FIRST_PAINT_MAX_MILLIS = 1_000;

    @Test
    void everythingIsReachedByKeyboard() {
        browser.awaitTrue("return document.activeElement.name === 'username'");
        browser.press(Client.USERNAME, Keys.TAB, Client.PASSWORD, Keys.ENTER);
        browser.find("h1", "Overview");
        browser.tabTo("Streams");
        browser.press(Keys.ENTER);
        browser.find("h1", "Streams");
        browser.awaitTrue("return document.activeElement.tagName === 'H1'");
        browser.tabTo("Create stream");
        browser.press(Keys.ENTER);
        browser.find("dialog");
        browser.press(Keys.ESCAPE);
        browser.awaitGone("dialog");
        browser.awaitTrue("return document.activeElement.textContent === 'Create stream'");
        browser.press(Keys.ENTER);
        browser.find("dialog");
        browser.awaitTrue("return document.activeElement.name === 'name'");
        browser.press("by-keyboard", Keys.ENTER);
        browser.find("h1", "by-keyboard");
        browser.reload();
        browser.find("h1", "by-keyboard");
        browser.press(Keys.TAB);
        browser.awaitTrue("return document.activeElement.id === 'skip'");
        browser.press(Keys.ENTER);
        browser.awaitTrue("return document.activeElement.id === 'main'");
    }

    @Test
    void aLoadIsSmallAsksNoOtherHostAndPaintsAtOnce() {
        logIn();
        browser.awaitTrue("return document.querySelectorAll('.plot canvas').length === 5");
        assertThat((Long) browser.run("return performance.getEntriesByType('resource').concat(performance"
                        + ".getEntriesByType('navigation')).reduce((n, e) => n + e.transferSize, 0)"))
                .isPositive()
                .isLessThan(TRANSFER_MAX_BYTES);
        assertThat(browser.run("return performance.getEntriesByType('resource').every((e) =>"
                        + " e.name.startsWith(location.origin))"))
                .isEqualTo(true);
        // On a busy machine everything paints late: what a page of one word needs there is not the console's.
        Await.until("a first paint within a second", Duration.ofSeconds(60), () -> {
            browser.address("ping");
            double bare = firstPaintMillis();
            browser.address("");
            browser.find("h1", "Overview");
            return firstPaintMillis() - bare < FIRST_PAINT_MAX_MILLIS;
        });
    }

    private double firstPaintMillis() {
        String paint = "performance.getEntriesByName('first-contentful-paint')[0]";
        browser.awaitTrue("return " + paint + " !== undefined");
        return ((Number) browser.run("return " + paint + ".startTime")).doubleValue();
    }

    @Test
    void nothingIsWiderThanTheNarrowestWindow() {
        nothingIsWiderThanANarrowWindow(320, "light");
    }

    @Tag("release")
    @ParameterizedTest
    @CsvSource({"390,dark", "768,light"})
    void nothingIsWiderThanANarrowWindow(int width, String scheme) {
        String topic = topicWith("narrow-" + width, 3);
        client.storeOffset(topic, 0, "a-consumer", 1).expect(204);
        browser.system(scheme);
        browser.window(width, 800);
        fits("login");
        browser.screenshot("narrow-" + width + "-login");
        logIn();
        for (String page : pages(topic)) {
            browser.page(page);
            browser.openMessages();
            fits(page);
            browser.screenshot("narrow-" + width + page.replaceAll("\\d+", "n").replace('/', '-'));
        }
    }

    private void fits(String page) {
        assertThat(browser.run("return document.documentElement.scrollWidth - window.innerWidth"))
                .as(page)
                .satisfies(n -> assertThat((Long) n).isNotPositive());
    }

    @Test
    void theThemeFollowsTheSystemUntilSomebodyChooses() {
        String ground = "return getComputedStyle(document.body).backgroundColor";
        Object light = browser.run(ground);
        browser.system("dark");
        browser.awaitTrue("return matchMedia('(prefers-color-scheme: dark)').matches");
        Object dark = browser.run(ground);
        assertThat(dark).isNotEqualTo(light);
        browser.click("button[aria-label='Theme: auto']");
        browser.find("button[aria-label='Theme: light']");
        assertThat(browser.run(ground)).isEqualTo(light);
        browser.system("light");
        browser.click("button[aria-label='Theme: light']");
        browser.find("button[aria-label='Theme: dark']");
        browser.reload();
        browser.find("button[aria-label='Theme: dark']");
        assertThat(browser.run(ground)).isEqualTo(dark);
    }

    @ParameterizedTest
    @ValueSource(strings = {"light", "dark"})
    void noPageHasASeriousAccessibilityFault(String scheme) {
        String topic = topicWith("accessible-" + scheme, 3);
        client.storeOffset(topic, 0, "a-consumer", 1).expect(204);
        browser.system(scheme);
        new Axe(browser).requireNoSeriousFault("login " + scheme);
        browser.screenshot("wide-" + scheme + "-login");
        logIn();
        Axe axe = new Axe(browser);
        for (String page : pages(topic)) {
            browser.page(page);
            browser.openMessages();
            axe.requireNoSeriousFault(page + " " + scheme);
            browser.screenshot("wide-" + scheme + page.replaceAll("\\d+", "n").replace('/', '-'));
        }
        browser.page(topic.replaceAll("/topics.*", ""));
        browser.button("Create topic");
        browser.click("dialog details summary");
        axe.requireNoSeriousFault("create topic " + scheme);
        browser.screenshot("wide-" + scheme + "-create-topic");
        browser.press(Keys.ESCAPE);
        browser.awaitGone("dialog");
        browser.button("Delete");
        browser.type("confirm", "x");
        browser.button("dialog", "Delete");
        browser.awaitText("dialog [role=alert]", "The name doesn’t match.");
        axe.requireNoSeriousFault("delete " + scheme);
    }

    @Test
    void theMainButtonOfAPageIsVisibleWithoutScrolling() {
        String topic = topicWith("buttons", 1);
        browser.window(1280, 850);
        logIn();
        for (String page : List.of("/produce", "/settings")) {
            browser.page(topic + page);
            assertThat(
                            browser.run(
                                    "return document.querySelector('.card .actions button').getBoundingClientRect().bottom <= innerHeight"))
                    .as(page)
                    .isEqualTo(true);
        }
    }

    @Test
    void aPlotShowsASingleValueOfAServerThatHasJustStarted() {
        browser.run(
                """
                import('./assets/plot.js').then(async ({library, plot}) => {
                  const uPlot = await library();
                  const remembered = function (...all) { return window.chart = new uPlot(...all); };
                  const one = plot(remembered, {title: '', note: '', least: 1, format: String, series: [{name: '', tone: 'one', value: (s) => s.value}]});
                  document.body.append(one.figure);
                  one.update([null, 7, null, 1, 2].map((value, i) => ({time: 9000 + 5 * i, value})));
                });
                """);
        browser.awaitTrue("return window.chart?.status === 1");
        assertThat(browser.run("return chart.scales.x.max - chart.scales.x.min"))
                .isEqualTo(300L);
        assertThat(browser.run("return chart.series[1].points.filter(chart, 1)"))
                .isEqualTo(List.of(1L));
    }
}
