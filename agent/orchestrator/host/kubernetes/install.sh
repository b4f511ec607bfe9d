# Copies the program with its loader and libraries, so that it runs in an image with any C library.
set -e
cp "$(command -v foreshadow)" $(LD_TRACE_LOADED_OBJECTS=1 foreshadow | grep -o '/[^ ]*') /foreshadow
mv /foreshadow/ld-* /foreshadow/ld.so
find /usr/lib -name '*datefudge.so' -exec cp {} /foreshadow/datefudge.so \; || true
