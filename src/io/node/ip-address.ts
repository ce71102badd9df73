/** Whether the text is an IPv4 or IPv6 literal. */
export function isIpAddress(text: string): boolean {
  return process.getBuiltinModule('node:net').isIP(text) !== 0;
}
