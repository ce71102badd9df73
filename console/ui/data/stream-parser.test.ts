import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EventParser, LineSplitter } from './stream-parser.ts';

test('server-sent events do not depend on where the chunks end', () => {
  const text =
    ': keep-alive\n\nevent: record\r\nid: 7\r\ndata: a:1\r\ndata:  b\r\n\r\ndata:c\n\ndata: partial';
  for (let split = 0; split <= text.length; split++) {
    const [splitter, parser] = [new LineSplitter(), new EventParser()];
    const lines = [text.slice(0, split), text.slice(split)].flatMap((chunk) => splitter.push(chunk));
    assert.deepEqual(
      lines.flatMap((line) => parser.push(line) ?? []),
      [
        { event: 'record', data: 'a:1\n b', id: '7' },
        { event: 'message', data: 'c', id: '7' },
      ],
    );
  }
});
