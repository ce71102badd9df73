import { readMetadataRecords } from '../../client/admin/metadata-log.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { MetadataLoader } from '../../metadata/metadata-loader.ts';
import { decodeRecord } from '../../metadata/metadata-record.ts';
import type { Session } from '../session.ts';

/**
 * Builds a metadata image by replaying the active controller's committed log, because controllers have no API
 * for listing brokers or partitions. The image does not record its offset or epoch.
 * @throws ClientError if the log cannot be fetched or has a corrupt batch
 * @throws BrokerError if this version cannot replay the log
 */
export async function readControllerMetadata({ admin, ports }: Session): Promise<MetadataImage> {
  const loader = new MetadataLoader();
  for await (const records of readMetadataRecords(admin, ports.compute))
    for (const { value, offset } of records)
      if (value !== null) loader.replay(decodeRecord(value, offset), offset);
  return loader.complete(MetadataImage.EMPTY.provenance).image;
}
