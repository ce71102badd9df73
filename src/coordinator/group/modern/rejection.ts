import { ErrorCode } from '../../../base/errors.ts';
import type { ModernGroupType } from './modern-group.ts';

/** The error for a rejected group operation. The group is left unchanged. */
export class Rejection {
  readonly errorCode: ErrorCode;
  /** Appears in the client's log. */
  readonly message: string;

  constructor(errorCode: ErrorCode, message: string) {
    this.errorCode = errorCode;
    this.message = message;
  }

  /** The group does not exist or has another type. */
  static groupNotFound(groupId: string, exists: boolean, type: ModernGroupType = 'consumer'): Rejection {
    const title = type.charAt(0).toUpperCase() + type.slice(1);
    return new Rejection(
      ErrorCode.GROUP_ID_NOT_FOUND,
      exists ? `Group ${groupId} is not a ${type} group.` : `${title} group ${groupId} not found.`,
    );
  }

  static unknownMember(groupId: string, memberId: string): Rejection {
    return new Rejection(
      ErrorCode.UNKNOWN_MEMBER_ID,
      `Member ${memberId} is not a member of group ${groupId}.`,
    );
  }
}
