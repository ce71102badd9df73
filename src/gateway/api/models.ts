/** The modules that define the API's types. Their export names are the names in the OpenAPI description. */
import * as acls from './acls/model.ts';
import * as balancer from './balancer/model.ts';
import * as cluster from './cluster/model.ts';
import * as common from './common.ts';
import * as groups from './groups/model.ts';
import * as mirrors from './mirrors/model.ts';
import * as quotas from './quotas/model.ts';
import * as records from './records/model.ts';
import * as payload from './records/payload-model.ts';
import * as produce from './records/produce/model.ts';
import * as replay from './replay/model.ts';
import * as schemas from './schemas/model.ts';
import * as session from './session-model.ts';
import * as topics from './topics/model.ts';
import * as traffic from './traffic/model.ts';
import * as transactions from './transactions/model.ts';
import * as users from './users/model.ts';

export const MODEL_MODULES: readonly object[] = [
  acls,
  balancer,
  cluster,
  common,
  groups,
  mirrors,
  quotas,
  records,
  payload,
  produce,
  replay,
  schemas,
  session,
  topics,
  traffic,
  transactions,
  users,
];
