/** Serves the browser application. */
import { readPackageFile } from '../../io/node/package-files.ts';
import type { Secrets } from '../../io/secrets.ts';

export const ASSET_TYPES: Readonly<Record<string, string>> = {
  'app.js': 'text/javascript; charset=utf-8',
  'app.css': 'text/css; charset=utf-8',
};

/** Returns a handler that reads the file on first use and lets browsers revalidate their copy. */
export function assetHandler(name: string, secrets: Secrets): (request: Request) => Response {
  let asset: { readonly content: Buffer; readonly etag: string } | undefined;
  return (request) => {
    if (asset === undefined) {
      const content = readPackageFile(`console/${name}`);
      asset = { content, etag: `"${secrets.hash('sha256', content).toString('base64url')}"` };
    }
    const headers = {
      'content-type': ASSET_TYPES[name] ?? '',
      'cache-control': 'no-cache',
      etag: asset.etag,
    };
    if (request.headers.get('if-none-match') === asset.etag)
      return new Response(null, { status: 304, headers });
    return new Response(asset.content, { headers });
  };
}

/** @param pathPrefix must not contain characters that are special in HTML */
export function pageResponse(pathPrefix: string): Response {
  const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<base href="${pathPrefix}/">
<title>Odradek</title>
<link rel="stylesheet" href="app.css">
<script type="module" src="app.js"></script>
</head>
<body><noscript>The console requires JavaScript.</noscript></body>
</html>
`;
  return new Response(html, { headers: { 'content-type': 'text/html; charset=utf-8' } });
}
