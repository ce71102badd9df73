import type { BucketCatalog } from '../bucket/bucket-catalog.ts';
import { checkCatalog, type CheckSelection, type SourceReport } from './source-report.ts';

/** Reports what a bucket can restore, and closes the catalog. */
export async function checkBucket(
  catalog: BucketCatalog,
  selection: CheckSelection,
  report: SourceReport,
): Promise<void> {
  try {
    await checkCatalog(catalog, selection, report);
    for (const { name } of report.topics)
      report.sizes.set(name, { bytes: catalog.sizeBytes(name), isSampled: false });
    if (selection.settings.includesAcl !== null)
      await report.attempt('the ACLs', async () => {
        await catalog.acls();
      });
  } finally {
    catalog.close();
  }
}
