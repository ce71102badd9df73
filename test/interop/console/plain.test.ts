// Drives the console in Chromium against `odradek start --nodes 3 --console --schema-registry`.
import { testWorkflows } from '../../harness/console/workflow.ts';
import { WORKFLOWS } from './workflows/all.ts';

testWorkflows('plain', WORKFLOWS);
