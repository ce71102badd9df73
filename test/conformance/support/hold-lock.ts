// Usage: hold-lock.ts IMPLEMENTATION PATH. Holds the lock on PATH until stdin is closed.
import process from 'node:process';
import { createPorts } from '../../../src/io/node/ports.ts';

const [implementation, path] = process.argv.slice(2) as ['addon' | 'portable', string];
createPorts({ prefer: implementation }).disk.lock(path);
process.stdout.write('held\n');
process.stdin.resume();
