// SPDX-License-Identifier: Apache-2.0
package worker;

import io.keptlog.spring.KeptlogAutoConfiguration;
import io.keptlog.spring.KeptlogListener;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;

/** An application with one listener that prints its jobs. {@code Workers} compiles it together with the starter. */
@ImportAutoConfiguration(KeptlogAutoConfiguration.class)
public class SpringWorker {
    public static void main(String[] arguments) {
        SpringApplication.run(SpringWorker.class, arguments);
    }

    @KeptlogListener(stream = "progress", topic = "jobs", group = "spring", concurrency = "4")
    void run(String job) {
        System.out.println("ran " + job);
    }
}
