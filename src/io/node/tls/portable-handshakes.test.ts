// Repeats the handshake tests on Node's TLS stack. On their own they use the addon's TLS.
process.env['ODRADEK_ADDON'] = 'off';
await import('./handshakes.test.ts');
await import('./trust-anchors.test.ts');

export {};
