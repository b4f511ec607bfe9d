-- Returns the planner settings with their values at session start, because this session has changed some. They are
-- selected by name because the category depends on lc_messages.
SELECT name, reset_val FROM pg_settings
 WHERE name ~ ('^(enable_[a-z_]+|[a-z_]+_cost|jit|geqo[a-z_]*|[a-z]+_collapse_limit|min_parallel_[a-z_]+_scan_size|'
               || 'constraint_exclusion|cursor_tuple_fraction|recursive_worktable_factor|default_statistics_target|'
               || 'effective_cache_size|work_mem|hash_mem_multiplier|max_parallel_workers(_per_gather)?|'
               || 'effective_io_concurrency|parallel_leader_participation)$')
   AND context IN ('user', 'superuser') AND reset_val IS DISTINCT FROM boot_val
 ORDER BY name
