// Drives the console in Chromium against `odradek start --nodes 3 --console --schema-registry`.
import { testWorkflows } from '../../harness/console/workflow.ts';
import { WORKFLOWS } from './workflows/all.ts';
import { KILLED_NODE_WORKFLOW } from './workflows/overview.ts';

testWorkflows('plain', [...WORKFLOWS, KILLED_NODE_WORKFLOW]);
