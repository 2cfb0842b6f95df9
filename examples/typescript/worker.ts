// SPDX-License-Identifier: Apache-2.0
import { reports } from "./tasks.ts";

await reports.work({ concurrency: 8 });
