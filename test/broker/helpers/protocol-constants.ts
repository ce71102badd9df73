/** Names for the numeric values that tests put in requests and record batches. */

export const Codec = { NONE: 0, GZIP: 1, SNAPPY: 2, LZ4: 3, ZSTD: 4 } as const;

/** The `keyType` of a FindCoordinator request. */
export const KeyType = { GROUP: 0, TRANSACTION: 1 } as const;

/** The `upgradeType` of an UpdateFeatures request. */
export const UpgradeType = { UPGRADE: 1, SAFE_DOWNGRADE: 2 } as const;

/** The `permissionType` of an ACL. */
export const PermissionType = { DENY: 2, ALLOW: 3 } as const;
