# Settings of the image. Mount your own file over this one, or set variables such as FORESHADOW_SOURCE_DSN.
listen: 0.0.0.0:6543
admin-listen: 0.0.0.0:6544
