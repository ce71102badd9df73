// Loaded with `node --import` under `--test`. Exits a test process shortly after its last test, because
// third-party clients such as kafkajs may keep retrying for hours after they are closed. Fails a process
// that exits earlier, because Node's runner takes any exit with code 0 for a pass.
import process from 'node:process';
import { after } from 'node:test';
import { isMainThread } from 'node:worker_threads';

const GRACE_MS = 10_000;

// Skip the parent process of the test runner, which has no tests.
if (process.env.NODE_TEST_CONTEXT !== undefined) {
  const failEarlyExit = () => {
    console.error('The process exited before its tests had finished');
    process.exitCode ||= 1;
  };
  if (isMainThread) process.on('exit', failEarlyExit);
  after(() => {
    process.off('exit', failEarlyExit);
    setTimeout(() => {
      console.error(`Forcing exit with active resources: ${process.getActiveResourcesInfo().join(', ')}`);
      process.exit();
    }, GRACE_MS).unref();
  });
}
