-- The requests create content versions.
UPDATE directus_collections SET versioning = true;
