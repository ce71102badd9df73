/** Checks one permission of the caller, so that the console can disable an action before it fails. */
import {
  isAllowedOnCluster,
  isAllowedOnGroup,
  isAllowedOnTopic,
  mayWriteTransactionalId,
} from '../../../client/admin/safety/authorization.ts';
import type { RouteContext } from '../../http/route.ts';
import { resourceOf } from '../../registry/access.ts';
import { createGroupAdmin } from '../groups/group-state.ts';
import type { Permission, PermissionCheck } from './model.ts';

const OPERATION_LABELS: Readonly<Record<Permission['operation'], string>> = {
  READ: 'Read',
  WRITE: 'Write',
  CREATE: 'Create',
  DELETE: 'Delete',
  ALTER: 'Alter',
  DESCRIBE: 'Describe',
  DESCRIBE_CONFIGS: 'DescribeConfigs',
  ALTER_CONFIGS: 'AlterConfigs',
};

export async function checkPermission({
  caller,
  config,
  query,
}: RouteContext<undefined, Permission>): Promise<PermissionCheck> {
  const { operation, resourceType, resourceName: name = '' } = query;
  const { admin } = caller;
  const result = (resource: string, isAllowed: boolean | null): PermissionCheck => ({
    isAllowed,
    description: `${OPERATION_LABELS[operation]} on ${resource}`,
  });
  switch (resourceType) {
    case 'TOPIC':
      return result(`topic ${name}`, await isAllowedOnTopic(admin, operation, name));
    case 'GROUP':
      return result(
        `group ${name}`,
        await isAllowedOnGroup(caller.shared(createGroupAdmin), operation, name),
      );
    case 'CLUSTER':
      return result('the cluster', await isAllowedOnCluster(admin, operation));
    case 'TRANSACTIONAL_ID':
      return result(
        `transactional ID ${name}`,
        operation === 'WRITE' ? await mayWriteTransactionalId(admin, name) : null,
      );
    case 'SUBJECT':
      // Such a registry applies its own rules.
      if (config.registry === null && config.externalRegistry?.inheritsCredentials)
        return result(`subject ${name}`, null);
      if (name === '') return result('the cluster', await isAllowedOnCluster(admin, operation));
      return result(`topic ${resourceOf(name)}`, await isAllowedOnTopic(admin, operation, resourceOf(name)));
  }
}
