# substrait-go reads every file in this folder, and Go embeds no empty folder.
urn: extension:penstock:none
