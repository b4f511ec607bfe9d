#!/bin/sh
# Installs the client of the release at the URL INPUT_RELEASE for the later steps of a GitHub job.
# The archive must have the checksum INPUT_CHECKSUM, or by default the one in the release's SHA256SUMS.
set -eu

fail() {
  echo "could not install the client: $1" >&2
  exit 1
}

download() {
  curl --fail --silent --show-error --location --retry 3 --output "$1" --url "$release/$1" ||
    fail "could not download $release/$1"
}

# Older versions of macOS have only shasum.
print_checksum() {
  if command -v sha256sum >/dev/null; then sha256sum "$1"; else shasum -a 256 "$1"; fi
}

release=${INPUT_RELEASE%/}
case ${release##*/} in
v[0-9]*) version=${release##*/v} ;;
*) fail "the input release must be a URL that ends with a tag, as in /releases/download/v1.2.3" ;;
esac

case $RUNNER_OS/$RUNNER_ARCH in
Linux/X64) platform=linux_amd64 ;;
Linux/ARM64) platform=linux_arm64 ;;
macOS/X64) platform=darwin_amd64 ;;
macOS/ARM64) platform=darwin_arm64 ;;
*) fail "the input release is not supported on $RUNNER_OS/$RUNNER_ARCH; put the client into PATH instead" ;;
esac

name=foreshadow-client_${version}_$platform
archive=$name.tar.gz
directory=$(mktemp -d "$RUNNER_TEMP/foreshadow-client.XXXXXX")
cd "$directory"

expected=${INPUT_CHECKSUM:-}
if [ -z "$expected" ]; then
  download SHA256SUMS
  expected=$(awk -v file="$archive" '$2 == file { print $1 }' SHA256SUMS)
  [ -n "$expected" ] || fail "SHA256SUMS does not list $archive"
fi

download "$archive"
actual=$(print_checksum "$archive" | cut -d' ' -f1)
[ "$actual" = "${expected#sha256:}" ] || fail "$archive has the checksum $actual instead of $expected"

tar -xzf "$archive" "$name/foreshadow"
echo "$directory/$name" >>"$GITHUB_PATH"
echo "installed $name, with the checksum $actual"
