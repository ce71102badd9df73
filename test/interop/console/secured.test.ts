// Drives the console in Chromium against three nodes started with `--secure`, behind a path prefix.
import { testWorkflows } from '../../harness/console/workflow.ts';
import { WORKFLOWS } from './workflows/all.ts';

testWorkflows('secured', WORKFLOWS);
