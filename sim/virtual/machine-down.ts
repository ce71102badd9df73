/** Thrown by the disk operation at which the machine crashes. The operation has no effect. */
export class MachineDown extends Error {
  override readonly name = 'MachineDown';
}
