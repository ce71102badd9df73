/** Creates a file through the addon. */
import { serveFile } from './strace-fixture.ts';

(await serveFile(1)).shutdown();
