-- The collations in "versions" that have changed, with the indexes that depend on their order.
SELECT json_build_object('Object', object, 'Target', target, 'Recorded', recorded, 'Actual', actual,
  'Default', v.oid = '"default"'::regcollation, 'Tables', array_agg(DISTINCT indrelid::regclass),
  'Largest', max(relpages) * current_setting('block_size')::float8,
  'Indexes', json_agg(json_build_object('Name', c.oid::regclass, 'On', indrelid::regclass, 'Exclusion', indisexclusion)
    ORDER BY label))
FROM versions v JOIN pg_index ON v.oid = ANY (indcollation) JOIN relations c ON c.oid = indexrelid AND relkind = 'i'
WHERE recorded <> actual GROUP BY v.oid, object, target, recorded, actual
