import type { GatewayUrls } from '../../gateway/config.ts';

/** Returns the lines that show the gateway's URLs on a terminal. */
export function gatewayHints(urls: GatewayUrls | undefined): string[] {
  return [
    ...(urls?.console ? [`  Console: ${urls.console}`] : []),
    ...(urls?.schemaRegistry ? [`  Schema registry: ${urls.schemaRegistry}`] : []),
  ];
}
