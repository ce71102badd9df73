/**
 * The last round of GSSAPI negotiates a security layer (RFC 4752, section 3.3). Each message has a bit mask
 * of layers and a three-byte buffer size. Kafka uses no layer, and leaves encryption to TLS.
 */
const NO_LAYER = 1;

export const NO_SECURITY_LAYER: Buffer = Buffer.from([NO_LAYER, 0, 0, 0]);

export function offersNoLayer(offer: Buffer): boolean {
  return offer.length === NO_SECURITY_LAYER.length && (offer.readUInt8(0) & NO_LAYER) !== 0;
}

/** An authorization ID may follow. It is ignored, because only the ticket determines the principal. */
export function selectsNoLayer(choice: Buffer): boolean {
  return choice.length >= NO_SECURITY_LAYER.length && choice[0] === NO_LAYER;
}
