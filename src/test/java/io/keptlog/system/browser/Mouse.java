// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import java.util.List;
import java.util.Map;
import org.openqa.selenium.WebElement;

/** A mouse that stays at one point of the window, and clicks whatever is there. */
record Mouse(Browser browser, Number x, Number y) {
    /** Scrolls to the element, and removes the notices that could cover it. */
    static Mouse over(Browser browser, WebElement element) {
        var point = (List<?>) browser.run("""
                document.querySelectorAll('.notice').forEach((notice) => notice.remove());
                arguments[0].scrollIntoView({block: 'center', behavior: 'instant'});
                const {x, y, width, height} = arguments[0].getBoundingClientRect();
                return [x + width / 2, y + height / 2];
                """, element);
        return new Mouse(browser, (Number) point.get(0), (Number) point.get(1));
    }

    void click() {
        click(1);
    }

    /** The click that makes the previous one a double click. */
    void secondClick() {
        click(2);
    }

    private void click(int count) {
        for (String type : List.of("mousePressed", "mouseReleased")) {
            browser.devTools(
                    "Input.dispatchMouseEvent",
                    Map.of("type", type, "x", x, "y", y, "button", "left", "clickCount", count));
        }
    }
}
