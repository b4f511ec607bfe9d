-- Gives the publications to the agent's role, so that it can change them.
SELECT format('ALTER PUBLICATION %I OWNER TO foreshadow', name) FROM unnest(ARRAY['foreshadow', 'foreshadow_inserts']) name
  WHERE NOT EXISTS (SELECT FROM pg_publication WHERE pubname = name AND pubowner = to_regrole('foreshadow')) \gexec
