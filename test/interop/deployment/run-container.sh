#!/bin/bash
# run-container.sh IMAGE SCRATCH HOSTNAME rw|ro [SOURCE TARGET rw|ro]... -- COMMAND...
# Mounts an overlay of the image with its volumes and runs the command there. Needs private namespaces.
set -eu
image=$1 scratch=$2 name=$3 access=$4
shift 4
root=$scratch/root
mkdir "$root" "$scratch"/{upper,work}
mount -t overlay -o "lowerdir=$image,upperdir=$scratch/upper,workdir=$scratch/work" overlay "$root"
mount -t proc proc "$root/proc"
ln -s /proc/self/fd "$root/dev"

bind() {
  if [[ -d $1 ]]; then mkdir -p "$root$2"; elif [[ ! -e $root$2 ]]; then install -D /dev/null "$root$2"; fi
  mount --bind -o "$3" "$1" "$root$2"
}
for path in /dev/{null,urandom} /etc/hosts; do bind "$path" "$path" rw; done
while [[ $1 != -- ]]; do
  bind "$1" "$2" "$3"
  shift 3
done
shift
mount -o "remount,bind,$access" "$root"
hostname "$name"
exec chroot "$root" "$@"
