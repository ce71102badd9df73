/** Thrown out of a disk operation that the broker did not live to see; nothing of it has happened. */
export class MachineDown extends Error {
  override readonly name = 'MachineDown';
}
