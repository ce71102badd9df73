/** Entry point of the gateway's process and of its workers. Each loads only the code that it runs. */
import { subprocessRole } from '../io/process/parent-channel.ts';
import { disableFastApiCalls } from '../io/process/v8-flags.ts';
import { serveTasks } from './workers/serve-tasks.ts';
import { TASKS } from './workers/tasks.ts';

disableFastApiCalls();
if (subprocessRole() === 'worker') serveTasks(TASKS);
else void import('./host/serve-gateway.ts').then(({ serveGateway }) => serveGateway());
