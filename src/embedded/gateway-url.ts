import { BrokerError } from '../base/broker-error.ts';
import type { GatewayUrls } from '../gateway/config.ts';

/** @throws BrokerError `NOT_ENABLED` */
export function gatewayUrl(urls: GatewayUrls | undefined, option: keyof GatewayUrls): string {
  const url = urls?.[option] ?? null;
  if (url === null) throw new BrokerError('NOT_ENABLED', `Start with { ${option}: true } to use this URL`);
  return url;
}
