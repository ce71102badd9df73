import { encodeAddress } from '../../protocol/principal-bytes.ts';
import { isHost } from '../cluster/host-names.ts';

const IPV4_ADDRESS = /^\d{1,3}(?:\.\d{1,3}){3}$/;
const IPV4_BLOCK = /^([^/]+)\/(\d{1,2})$/;
const IPV6_BLOCK = /^([^/]+)\/\+?(\d+)$/;
const IPV4_MAPPED_PREFIX = Buffer.from('00000000000000000000ffff', 'hex');

/** A range of IP addresses, written as in `10.0.0.0/8` or `2001:db8::/32`. */
export interface CidrBlock {
  /** 4 or 16 bytes. The bits after the prefix are not necessarily 0. */
  readonly address: Buffer;
  readonly prefixBits: number;
}

/** Returns null if `text` is not a CIDR block. As in Kafka, an IPv4-mapped IPv6 block is invalid. */
export function parseCidr(text: string): CidrBlock | null {
  const isIpv6 = text.includes(':');
  const [, written = '', bits = ''] = (isIpv6 ? IPV6_BLOCK : IPV4_BLOCK).exec(text) ?? [];
  const host = isIpv6 ? plainIpv6(written) : written;
  const isAddress = isIpv6
    ? host.includes(':') && isHost(host)
    : IPV4_ADDRESS.test(host) && host.split('.').every((octet) => Number(octet) <= 255);
  if (!isAddress) return null;
  const address = encodeAddress(host);
  const prefixBits = Number(bits);
  return prefixBits > 8 * address.length || isIpv4Mapped(address) ? null : { address, prefixBits };
}

/** Whether the block contains the IP address `host`. Addresses of the other family never match. */
export function isInBlock({ address, prefixBits }: CidrBlock, host: string): boolean {
  if (!host.includes(':') && !IPV4_ADDRESS.test(host)) return false;
  const bytes = addressBytes(host);
  if (bytes.length !== address.length) return false;
  for (let i = 0; 8 * i < prefixBits; i++) {
    const ignoredBits = Math.max(8 * (i + 1) - prefixBits, 0);
    if ((bytes.readUInt8(i) ^ address.readUInt8(i)) >> ignoredBits !== 0) return false;
  }
  return true;
}

/** Returns 4 bytes for an IPv4 address, also in its IPv6 form `::ffff:10.0.0.1`, and otherwise 16. */
export function addressBytes(host: string): Buffer {
  const bytes = encodeAddress(host);
  return isIpv4Mapped(bytes) ? bytes.subarray(IPV4_MAPPED_PREFIX.length) : bytes;
}

/** Removes the brackets, zone and excess leading zeros that Java's `InetAddress` accepts. */
function plainIpv6(text: string): string {
  const address = text.startsWith('[') && text.endsWith(']') ? text.slice(1, -1) : text;
  return address.replace(/%.+/s, '').replace(/(?<=^|:)0+(?=[\da-f]{4}(?::|$))/gi, '');
}

function isIpv4Mapped(address: Buffer): boolean {
  return address.subarray(0, IPV4_MAPPED_PREFIX.length).equals(IPV4_MAPPED_PREFIX);
}
