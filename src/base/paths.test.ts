import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolvePath } from './paths.ts';

test('paths are resolved in the syntax of the working directory', () => {
  assert.equal(resolvePath('/srv', 'a\\b/../data/'), '/srv/data');
  assert.equal(resolvePath('/srv', 'C:\\data'), '/srv/C:\\data');
  assert.equal(resolvePath('C:\\Users\\me', '.\\data'), 'C:/Users/me/data');
  assert.equal(resolvePath('C:\\Users\\me', 'D:/kafka\\logs\\'), 'D:/kafka/logs');
  assert.equal(resolvePath('C:\\Users\\me', '/tmp/kafka-logs'), 'C:/tmp/kafka-logs');
  assert.equal(resolvePath('C:\\', '\\\\server\\share\\logs'), '//server/share/logs');
});
