// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { test } from "node:test";
import type * as Module from "../src/http/response-reader.js";

// The package does not export this module.
const { ResponseReader } = (await import(
  new URL("../dist/esm/http/response-reader.js", import.meta.url).href
)) as typeof Module;

const RESPONSES: [text: string, status: number, body: string, keepsAlive: boolean][] = [
  ["HTTP/1.1 201 \r\nContent-Length: 6\r\n\r\na\r\n\r\nb", 201, "a\r\n\r\nb", true],
  ["HTTP/1.1 204 No Content\r\n\r\n", 204, "", true],
  ["HTTP/1.1 200 OK\r\ncontent-length: 0\r\nConnection: Close\r\n\r\n", 200, "", false],
  ["HTTP/1.1 103 Early Hints\r\nLink: x\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nx", 200, "x", true],
  [
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nA;x=y\r\n0123\r\n6789\r\n1\r\nz\r\n0\r\nT: 1\r\n\r\n",
    200,
    "0123\r\n6789z",
    true,
  ],
  ["HTTP/1.0 502 Bad Gateway\r\n\r\nuntil the end", 502, "until the end", false],
];

test("a response is the same however the network splits it", () => {
  for (const [text, ...expected] of RESPONSES) {
    for (let size = 1; size <= text.length; size++) {
      const reader = new ResponseReader();
      let reply;
      for (let at = 0; at < text.length; at += size) {
        assert.equal(reply, undefined);
        reply = reader.read(Buffer.from(text.slice(at, at + size)));
      }
      reply ??= reader.closed();
      assert.deepEqual([reply?.status, reply?.body.toString(), reader.keepsAlive], expected);
    }
  }
});

test("a response that is cut off is never complete", () => {
  for (const [text] of RESPONSES.slice(0, -1)) {
    for (let length = 0; length < text.length; length++) {
      const reader = new ResponseReader();
      assert.equal(reader.read(Buffer.from(text.slice(0, length))) ?? reader.closed(), undefined);
    }
  }
});

test("anything other than one HTTP response is an error", () => {
  for (const text of [
    "-ERR unknown command\r\n\r\n",
    "x".repeat(70_000),
    "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
    "HTTP/1.1 204 No Content\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n",
  ]) {
    assert.throws(() => new ResponseReader().read(Buffer.from(text)), /response/);
  }
});
