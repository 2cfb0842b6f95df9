// SPDX-License-Identifier: Apache-2.0
package io.keptlog.system.browser;

import static org.assertj.core.api.Assertions.assertThat;

import io.keptlog.system.harness.WorkGroup;
import org.junit.jupiter.api.Test;

class ConsoleSchedulesIT extends ConsoleFixture {
    @Test
    void aScheduleIsCreatedOnItsTopicAndManagedOnItsGroup() {
        String topic = topicWith("reports", 0);
        client.post(topic + "/consumer-groups", "{'name': 'reporting'}").expect(200, 201);
        logIn();
        browser.page(topic);
        browser.click(".tabs a", "Schedules");
        browser.button("Create schedule");
        browser.type("name", "<b>leap/day</b>");
        browser.type("cron", "0 6 30 2 *");
        browser.type("zone", "Europe/Berlin");
        browser.type("task", "leap");
        browser.type("payload", "report");
        browser.type("headers", "team=a=b");
        browser.type("expires", "10m");
        browser.click("dialog [name=unique]");
        browser.button("dialog", "Create");
        browser.awaitText("dialog", "never fires");
        browser.type("cron", "0 6 29 2 *");
        browser.button("dialog", "Create");
        browser.awaitText("main", "-02-29 06:00:00 +01:00");
        assertThat(browser.find("table").getText()).contains("<b>leap/day</b>", "Europe/Berlin");
        browser.find("td .hint", "Task leap");
        client.get(topic + "/schedules").has("/0/expires", "10m").has("/0/unique", true);
        new Browser.Axe(browser).requireNoSeriousFault("schedules");
        browser.screenshot("schedules");

        String board = topic.replace("/streams/", "/groups/").replace("/topics/", "/") + "/reporting";
        browser.page(board);
        browser.button("td", "Pause");
        browser.awaitText("td", "Resume");
        browser.button("td", "Run now");
        browser.awaitText("body", "has made an extra job");
        client.get(topic + "/events").has("/events/0/headers/team", "a=b");
        browser.find("h1", "leap");
        browser.page(board);
        browser.button("td", "Edit");
        browser.type("cron", "0 0 1 */5 *");
        browser.button("dialog", "Save");
        browser.awaitText("body", "begins anew in each year");
        browser.awaitText("main", "0 0 1 */5 *");
        client.get(topic + "/schedules")
                .has("/0/paused", true)
                .has("/0/task", "leap")
                .has("/0/payload", "report")
                .has("/0/headers/team", "a=b");
        browser.button("td", "Delete");
        browser.type("confirm", "<b>leap/day</b>");
        browser.button("dialog", "Delete");
        browser.awaitText("main", "No schedules");
    }

    @Test
    void runNowLeadsToItsJobInEveryGroupOfTheTopic() {
        String topic = topicWith("extra", 0);
        String schedule = topic + "/schedules/yearly";
        client.put(schedule, "{'cron': '0 6 1 7 *', 'task': 'shop.billing.tasks.close_books', 'payload': 'go'}")
                .expect(200);
        logIn();

        runYearlyNow(topic);
        browser.awaitText("#notices", "No queue or group of the topic has the job");

        WorkGroup first = WorkGroup.create(client, topic, "");
        runYearlyNow(topic);
        browser.find("h1", "shop.billing.tasks.close_books");
        browser.awaitTrue("return /\\/jobs\\/\\d+\\/1\\?id=/.test(location.hash)");

        WorkGroup second = WorkGroup.create(client, topic, "");
        runYearlyNow(topic);
        browser.find("h1", "Jobs");
        browser.awaitText("main", first.name());
        browser.awaitText("main", second.name());
        client.delete(schedule).expect(204);
    }

    private static void runYearlyNow(String topic) {
        browser.page(topic + "/schedules");
        browser.find("td .hint", "Task shop.billing.tasks.close_books");
        browser.screenshotsAtBothWidths("schedule-with-task");
        browser.click("button[aria-label='Run now: yearly']");
    }

    @Test
    void theMenuLeadsToTheSchedulesOfAllTopicsAndToTheirLastJobs() {
        String topic = topicWith("cleaning", 0);
        WorkGroup group = WorkGroup.create(client, topic, "");
        client.put(topic + "/schedules/sweep", "{'every': '1s', 'task': 'rooms.sweep', 'payload': 'all'}")
                .expect(200);
        group.claim("wait=30s").expect(200);
        String other = topicWith("closing", 0) + "/schedules/books";
        client.put(other, "{'cron': '0 6 1 7 *', 'zone': 'Europe/Berlin', 'payload': 'go'}")
                .expect(200);
        logIn();

        browser.click("nav[aria-label=Main] a", "Schedules");
        browser.click("button[aria-label='Pause: sweep']");
        browser.find("td .pill", "paused");
        browser.awaitText("td[data-label='Next time']", "-07-01 06:00:00 +02:00");
        browser.find("td a", "closing/closing");
        new Browser.Axe(browser).requireNoSeriousFault("all schedules");
        browser.screenshot("all-schedules-1280");
        browser.window(390, 900);
        browser.screenshot("all-schedules-390");
        browser.click("td[data-label='Last job'] a", group.name());
        browser.find("h1", "rooms.sweep");
        client.delete(topic + "/schedules/sweep").expect(204);
        client.delete(other).expect(204);
    }
}
