-- The agent's role on the temporary primary, which accepts only socket connections and needs no password.
-- On a real primary, use deploy/sql/role.sql and publication.sql. Being a member of shop_owner lets the agent publish the shop's
-- current and future tables.
CREATE ROLE foreshadow LOGIN REPLICATION;
GRANT pg_monitor, pg_read_all_data, shop_owner TO foreshadow;
SELECT set_config('shop.grant', format('GRANT CONNECT, CREATE ON DATABASE %I TO foreshadow', current_database()), false);
DO $$ BEGIN EXECUTE current_setting('shop.grant'); END $$;
