// SPDX-License-Identifier: Apache-2.0
// Numbers, sizes and times for people. Everything that may be beyond 2^53 comes as text or BigInt and stays exact.

const MAX_U64 = 18446744073709551615n;
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const DECIMAL_UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
const AGO_UNITS = {s: 1_000_000n, m: 60_000_000n, min: 60_000_000n, h: 3_600_000_000n, d: 86_400_000_000n};
const STEPS = [
  // As the server counts them: 365.25 days, and a twelfth of that.
  ['year', 31_557_600_000_000n],
  ['month', 2_629_800_000_000n],
  ['day', 86_400_000_000n],
  ['hour', 3_600_000_000n],
  ['minute', 60_000_000n],
  ['second', 1_000_000n],
  ['millisecond', 1_000n],
  ['microsecond', 1n],
];

/** A quantity: 12,345. Offsets and ids are shown as they are, so that they can be copied. */
export function count(value) {
  return String(value).replace(/\B(?=(\d{3})+(?!\d))/g, ',');
}

/** The offset of the last message before an end offset, which itself belongs to the next message. */
export function lastOffset(end) {
  return BigInt(end ?? 0) > 0n ? String(BigInt(end) - 1n) : '–';
}

/** A range of the API, which excludes its end, with its last number instead: "5", "5 to 9" or "from 5". Null when it does not apply. */
export function range(from, to) {
  if (Number(from) < 0) {
    return null;
  }
  const count = BigInt(to) - BigInt(from);
  if (count === 1n) {
    return String(from);
  }
  return count <= 0n ? `from ${from}` : `${from} to ${BigInt(to) - 1n}`;
}

export function bytes(value) {
  let size = Number(value);
  let unit = 0;
  while (size >= 1024 && unit < UNITS.length - 1) {
    size /= 1024;
    unit += 1;
  }
  return `${unit === 0 || size >= 100 ? Math.round(size) : size.toFixed(1)} ${UNITS[unit]}`;
}

/** A size as the API writes it ("1.2 MB", in steps of 1000), in the units that are used everywhere here. */
export function size(text) {
  return bytes(bytesOf(text));
}

/** The number of bytes in such a size. */
export function bytesOf(text) {
  const [number, unit] = text.split(' ');
  return Number(number) * 1000 ** Math.max(0, DECIMAL_UNITS.indexOf(unit));
}

/** Bytes where the largest number means that there is no limit. */
export function limitBytes(value) {
  return BigInt(value) === MAX_U64 ? 'unlimited' : bytes(value);
}

/** How long messages are kept, in microseconds; the largest number means that there is no limit. */
export function retention(value) {
  const micros = BigInt(value);
  if (micros === MAX_U64) {
    return 'unlimited';
  }
  const [name, step] = STEPS.find(([, s]) => micros % s === 0n && micros >= s) ?? STEPS.at(-1);
  const n = micros / step;
  return `${count(n)} ${name}${n === 1n ? '' : 's'}`;
}

/** Seconds as a latency. */
export function latency(seconds) {
  if (seconds === null || Number.isNaN(seconds)) {
    return '–';
  }
  if (seconds === 0) {
    return '0';
  }
  const [value, unit] = seconds < 0.001 ? [seconds * 1e6, 'µs'] : seconds < 1 ? [seconds * 1e3, 'ms'] : [seconds, 's'];
  // Three digits: 1.23 ms, 12.3 ms, 123 ms.
  return `${Number(value.toPrecision(3))} ${unit}`;
}

/** Microseconds as days, hours and minutes. */
export function duration(micros) {
  const minutes = Number(BigInt(micros) / 60_000_000n);
  const [days, hours] = [Math.floor(minutes / 1440), Math.floor(minutes / 60) % 24];
  return days > 0 ? `${days} d ${hours} h` : hours > 0 ? `${hours} h ${minutes % 60} min` : `${minutes} min`;
}

/** Seconds as they are, or from two minutes on as a duration. */
export function span(seconds) {
  return seconds < 120 ? `${Math.round(seconds)} s` : duration(BigInt(Math.round(seconds)) * 1_000_000n);
}

export function rate(perSecond) {
  if (perSecond === null) {
    return '–';
  }
  return perSecond > 0 && perSecond < 10 ? String(Number(perSecond.toFixed(1))) : count(Math.round(perSecond));
}

/** Microseconds since the epoch as UTC with all six digits. */
export function time(micros) {
  const value = BigInt(micros);
  const whole = new Date(Number(value / 1000n));
  if (Number.isNaN(whole.getTime())) {
    return `${value} µs`;
  }
  const text = whole.toISOString().replace('T', ' ').replace('Z', '');
  return `${text}${String(value % 1000n).padStart(3, '0')} UTC`;
}

export function isoTime(iso) {
  return iso.replace('T', ' ').replace(/(\.\d{3})\d*Z$/, '$1 UTC').replace(/Z$/, ' UTC');
}

/** Microseconds since the epoch in the form of RFC 3339. */
export function rfc3339(micros) {
  return time(micros).replace(' UTC', 'Z').replace(' ', 'T');
}

/** When something was created, to the second. */
export function created(micros) {
  return `${time(micros).slice(0, 19)} UTC`;
}

/** A typed time in microseconds: a date (in UTC unless it has a zone), a Unix time, "now" or "15m ago". Null if it is not a time. */
export function microsOf(text) {
  const ago = /^(?:now|(?:now ?)?-? ?(\d+) ?(s|m|min|h|d)(?: ago)?)$/.exec(text);
  if (ago) {
    const micros = BigInt(Date.now()) * 1000n - BigInt(ago[1] ?? 0) * AGO_UNITS[ago[2] ?? 's'];
    return micros < 0n ? 0n : micros;
  }
  // Seconds, milliseconds or microseconds.
  if (/^\d{10}(\d{3}){0,2}$/.test(text)) {
    return BigInt(text.padEnd(16, '0'));
  }
  const date = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(?:(:\d\d)(?:\.(\d{1,6})\d*)?)?)? ?(?:Z|UTC|([+-]\d\d:\d\d))?$/.exec(text);
  if (date === null) {
    return null;
  }
  const [, day, minute = '00:00', second = ':00', fraction = '', zone = 'Z'] = date;
  const millis = Date.parse(`${day}T${minute}${second}${zone}`);
  // The browser reads February 31 as a day in March.
  const exists = !Number.isNaN(millis) && new Date(day).toISOString().startsWith(day);
  return exists ? BigInt(Math.max(0, millis)) * 1000n + BigInt(fraction.padEnd(6, '0')) : null;
}

/** Like microsOf, but throws an error for the user if the text is not a time. */
export function typedMicros(text) {
  const micros = microsOf(text);
  if (micros === null) {
    throw new Error(`"${text}" is not a date and time. Examples: 2026-12-31 10:00:00, 15m ago, 2h ago.`);
  }
  return micros;
}

export function plural(n, one, many = `${one}s`) {
  return `${count(n)} ${String(n) === '1' ? one : many}`;
}
