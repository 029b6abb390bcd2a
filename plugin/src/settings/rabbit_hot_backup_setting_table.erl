%% The settings table: each `hot_backup.*' setting is one row.
%%
%% plugin/settings.escript generates the cuttlefish schema, the application defaults and the C++
%% table from it when the build is configured, so this module must not call the rest of the plugin.
%% After a change, run `escript plugin/settings.escript docs' to update the manual.
-module(rabbit_hot_backup_setting_table).

-export([all/0, rules/0, other_store_variables/0, copy_variable/1]).

-type row() :: {Name :: string(), rabbit_hot_backup_setting:type(), Default :: term(), access(),
                Description :: string()}.
%% The description is Markdown. A row without one is omitted from the reference.

-type access() :: runtime | file | {store, Variable :: string()}.
%% Any administrator can change a `runtime' setting. Settings that run programs or expose secrets
%% are restricted to the configuration `file'. So are `store' settings, which decide where
%% credentials are sent; the program receives each of them in an environment variable.
%% `setup' can also store some of them: rabbit_hot_backup_local_settings.

-define(BOOLEAN, {one_of, [true, false]}).

-spec rows() -> [{Section :: atom(), [row()]}].
%% All settings, in the order of the HTTP API. The reference groups the rows by section.
rows() ->
    [{general,
      [{"repository", place, "/var/backups/rabbitmq", runtime,
        "Where the node stores backups: an absolute path that RabbitMQ's user can write to, "
        "[`s3://BUCKET/PREFIX`](../s3.md), [`azure://CONTAINER/PREFIX`](../s3.md#azure) or "
        "[`gs://BUCKET/PREFIX`](../s3.md#google-cloud-storage)"}]},
     {schedule,
      [{"schedule", schedule, none, runtime,
        "When to back up: `30 2 * * *`, `@daily`, [`@every 10s`](schedule.md#below-a-minute)"},
       {"schedule.scope", {one_of, [cluster, node]}, cluster, runtime,
        "`cluster`: one backup of all nodes. `node`: this node only"},
       {"schedule.allow_missing", ?BOOLEAN, true, runtime,
        "Back up a cluster even if some nodes cannot take part"},
       {"drill.schedule", schedule, none, runtime,
        "When to run a [restore drill](verify.md#restore-drill), a test restore of the newest "
        "verified backup"},
       {"time_zone", zone, local, runtime,
        "[Time zone](#time-zones) of schedules and retention: `local`, `UTC` or a name such as "
        "`Europe/Berlin`"}]},
     {retention, retention()},
     {copies,
      [{"copy_to", optional_place, none, runtime,
        "Where scheduled backups are copied to; the same forms as `repository`"}
       | for_copies(retention())]},
     {general,
      [{"verify_after_backup", ?BOOLEAN, true, runtime,
        "Verify the checksums of each backup that the node creates"},
       {"verify_period", period, none, file,
        "Period over which the schedule [spreads the re-reading](verify.md#verify) of old data. "
        "With `none`: `30d` in object storage; a directory is read once an hour, or over `1d` with "
        "a schedule below a minute"},
       {"max_pause", pause, 250, runtime, "Longest pause of the node, from `1ms` to `10s`"},
       {"rate_limit", bytes, 0, runtime,
        "Bytes per second that a backup may read, such as `50MiB`. `0` is unlimited, except that "
        "scheduled backups are [paced](schedule.md#pacing)"},
       {"relay_rate_limit", bytes, 32 * 1024 * 1024, file,
        "Bytes per second that [other nodes may "
        "read](clusters.md#reading-the-parts-of-other-nodes) from this node's repository, in "
        "total. `0` is unlimited"},
       {"compression", {one_of, [zstd, none]}, zstd, runtime,
        "`zstd`, or `none` for less CPU and more disk space"},
       {"share_replicas", ?BOOLEAN, true, file,
        "Store the replicas of quorum queues and streams "
        "[once](clusters.md#replicas-are-stored-once). `false` keeps each node's copy"},
       {"transient_messages", ?BOOLEAN, true, runtime,
        "Include the [transient messages](../backup.md#transient-messages) of durable classic "
        "queues (RabbitMQ 3.13 or later)"}]},
     {schedule,
      [{"min_free_space", space, {percent, 5}, runtime,
        "Free space that a scheduled backup needs on the repository's file system: a size such as "
        "`20GiB`, or a percentage"}]},
     {message_log,
      [{"message_log.queues", pattern, none, runtime,
        "Log every message that enters a classic or quorum queue whose name matches this regular "
        "expression, in any vhost (RabbitMQ 3.13 or later)"},
       {"message_log.keep", age, 86400000, runtime,
        "How long retention keeps the backups that hold the log"},
       {"message_log.max_spool", capacity, 2 * 1024 * 1024 * 1024, runtime,
        "Disk space on each node for logged messages that no backup has stored yet. At half of it, "
        "the node starts a backup"}]},
     {undo_log,
      [{"undo_log", {one_of, [true, false, auto]}, auto, runtime,
        "Record what purges and deletions remove from durable classic and quorum queues, so that "
        "`undo` is exact (RabbitMQ 3.13 or later). `auto`: if there is a schedule"},
       {"undo_log.exclude", pattern, none, runtime,
        "Leave out the queues whose names match this regular expression, in any vhost"},
       {"undo_log.max_spool", optional_capacity, none, runtime,
        "Disk space on each node for waiting and purged messages that no backup has yet. At half "
        "of it, the node starts a backup. With `none`: [a share of the free "
        "space](undo-rules.md#the-undo-log), up to 2 GiB"}]},
     {s3, s3()},
     {copies, for_copies(s3())},
     {azure, azure()},
     {google, google()},
     {copies, for_copies(azure() ++ google())},
     {general,
      [{"secrets", ?BOOLEAN, false, file,
        "Include the certificates, keys and password files that the configuration names, and "
        "without a key also [the cookie and storage credentials](production.md#secrets)"},
       {"encryption.key_file", hook, none, file,
        "Absolute path of the [encryption](../encryption.md) key"},
       {"copy_to.encryption.key_file", hook, none, file,
        "Absolute path of a key for the copies alone. With `none`: `encryption.key_file`"},
       {"unencrypted", ?BOOLEAN, false, runtime,
        "Allow backups without a key in a bucket, or on a share that ignores file modes"},
       {"required_settings", tags, none, runtime,
        "Names of the settings that [every node must have](#a-node-that-lacks-them), separated by "
        "commas. `setup` maintains it"}]},
     {standby,
      [{"standby.repository", optional_place, none, file,
        "Repository that this broker follows as a warm standby, or the absolute path of its "
        "[recovery file](setup-rules.md#the-recovery-file). Without such a file, it is opened with "
        "`encryption.key_file`, `s3.*`, `azure.*` and `gs.*`"},
       {"standby.delay", delay, "0", file,
        "Age that a backup must reach before it is applied, up to `30d`"},
       {"standby.queue_type", {one_of, [unchanged, quorum]}, unchanged, file,
        "`quorum` converts classic queues to quorum queues"},
       {"standby.vhosts", vhosts, none, file,
        "Follow only these vhosts or shell patterns, separated by commas"},
       {"standby.local_copy", hook, none, file,
        "Directory for the [local copy](standby-rules.md#the-local-copy) of the backup. Default: "
        "beside the data directory"}]},
     {hooks,
      [{"hook.before", hook, none, file,
        "Absolute path of a program to run before a scheduled backup"},
       {"hook.after", hook, none, file,
        "Absolute path of a program to run after a scheduled backup"},
       {"hook.timeout", hook_timeout, 60000, file, "Time limit of each hook, from `1s` to `1d`"}]},
     {notify,
      [{"notify.url", secret_url, none, file,
        "URL to call after each scheduled backup, or the absolute path of a file that contains it"},
       {"notify.on", {one_of, [always, success, failure, change]}, always, file,
        "Outcomes to report: `always`, `success`, `failure`, or `change` for only the changes"},
       {"accepted_warnings", tags, none, runtime,
        "Codes of [warnings that are intended](../monitoring.md#accepting-a-warning), separated "
        "by commas"}]}].

-spec retention() -> [row()].
retention() ->
    [{"retention.keep_within", age, none, runtime,
      "Keep every backup newer than this, from `1min` to `3650d`"},
     {"retention.keep_last", count, none, runtime, "Number of most recent backups to keep"},
     {"retention.keep_minutely", count, none, runtime,
      "Number of minutes for which to keep one backup each"},
     {"retention.keep_hourly", count, none, runtime, "Number of hourly backups to keep"},
     {"retention.keep_daily", count, none, runtime, "Number of daily backups to keep"},
     {"retention.keep_weekly", count, none, runtime, "Number of weekly backups to keep"},
     {"retention.keep_monthly", count, none, runtime, "Number of monthly backups to keep"},
     {"retention.keep_yearly", count, none, runtime, "Number of yearly backups to keep"},
     {"retention.keep_tag", tags, none, runtime,
      "Also keep every backup with one of these tags, separated by commas. On its own, it deletes "
      "nothing"}].

-spec s3() -> [row()].
s3() ->
    [{"s3.endpoint", {storage, address}, none, {store, "AWS_ENDPOINT_URL_S3"},
      "Endpoint, such as `https://s3.example.com:9000`. With `none`: the AWS endpoint of "
      "the region"},
     {"s3.region", {storage, region}, none, {store, "AWS_REGION"},
      "Region; AWS requires that of the bucket"},
     {"s3.path_style", {one_of, [true, false, virtual]}, false, {store, "HOT_BACKUP_S3_PATH_STYLE"},
      "`true`: path-style URLs. `virtual`: the bucket is in the host name. `false`: path-style "
      "only with an endpoint or a bucket name with dots"},
     {"s3.ca_file", {storage, path}, none, {store, "AWS_CA_BUNDLE"},
      "Absolute path of a private CA certificate"},
     {"s3.profile", {storage, word}, none, {store, "AWS_PROFILE"},
      "[AWS profile](object-storage.md#s3-credentials), if not `default`"},
     {"s3.credentials_file", {storage, path}, none, {store, "AWS_SHARED_CREDENTIALS_FILE"},
      "File with the [credentials](object-storage.md#s3-credentials), if not `~/.aws/credentials`"},
     {"s3.sse", {storage, sse}, none, {store, "HOT_BACKUP_S3_SSE"},
      "[Server-side encryption](object-storage.md#server-side-encryption): `AES256`, "
      "`aws:kms` or `aws:kms:dsse`"},
     {"s3.kms_key_id", {storage, word}, none, {store, "HOT_BACKUP_S3_KMS_KEY_ID"},
      "KMS key for server-side encryption"},
     {"s3.storage_class", {storage, storage_class}, none, {store, "HOT_BACKUP_S3_STORAGE_CLASS"},
      "Storage class of packs, such as `STANDARD_IA`"},
     {"s3.lock", {storage, days}, none, {store, "HOT_BACKUP_S3_LOCK"},
      "[Object lock](../s3.md#object-lock): for how many days backups are immutable, such as "
      "`30d`"}].

-spec azure() -> [row()].
azure() ->
    [{"azure.account", {storage, word}, none, {store, "AZURE_STORAGE_ACCOUNT"}, "Storage account"},
     {"azure.endpoint", {storage, address}, none, {store, "HOT_BACKUP_AZURE_ENDPOINT"},
      "Custom endpoint"},
     {"azure.ca_file", {storage, path}, none, {store, "HOT_BACKUP_AZURE_CA_FILE"},
      "Absolute path of a private CA certificate"},
     {"azure.key_file", {storage, path}, none, {store, "HOT_BACKUP_AZURE_KEY_FILE"},
      "File with the [shared key](object-storage.md#azure-credentials)"},
     {"azure.sas_file", {storage, path}, none, {store, "HOT_BACKUP_AZURE_SAS_FILE"},
      "File with a shared access signature (SAS)"},
     {"azure.client_id", {storage, word}, none, {store, "AZURE_CLIENT_ID"},
      "Client ID of the managed identity"}].

-spec google() -> [row()].
google() ->
    [{"gs.endpoint", {storage, address}, none, {store, "HOT_BACKUP_GS_ENDPOINT"},
      "Custom endpoint"},
     {"gs.ca_file", {storage, path}, none, {store, "HOT_BACKUP_GS_CA_FILE"},
      "Absolute path of a private CA certificate"},
     {"gs.hmac_file", {storage, path}, none, {store, "HOT_BACKUP_GS_HMAC_FILE"},
      "File with an [HMAC key](object-storage.md#google-credentials)"},
     {"gs.credentials_file", {storage, path}, none, {store, "GOOGLE_APPLICATION_CREDENTIALS"},
      "File with a service account key"}].

-spec other_store_variables() -> [{Variable :: string(), word | path}].
%% Variables without a setting that the CLI also takes from the node's environment. Add no
%% credentials. A proxy's URL may have a password, so none of these values may be printed.
other_store_variables() ->
    [{"AWS_ENDPOINT_URL", word}, {"AWS_ENDPOINT_URL_STS", word}, {"AWS_DEFAULT_REGION", word},
     {"AWS_USE_FIPS_ENDPOINT", word}, {"AWS_USE_DUALSTACK_ENDPOINT", word},
     {"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", word},
     {"AWS_CONFIG_FILE", path}, {"HOT_BACKUP_MISSING_SETTINGS", word},
     {"HTTPS_PROXY", word}, {"https_proxy", word}, {"HTTP_PROXY", word}, {"http_proxy", word},
     {"NO_PROXY", word}, {"no_proxy", word}, {"SSL_CERT_FILE", path}, {"SSL_CERT_DIR", path}].

%% ------------------------------------------------------------------

-spec all() -> [rabbit_hot_backup_setting:setting()].
all() ->
    [#{name => list_to_binary(Name), key => key(Name), type => Type, default => Default,
       settable => Access =:= runtime, variable => variable(Name, Access),
       section => Section, description => Description}
     || {Section, Rows} <- rows(), {Name, Type, Default, Access, Description} <- Rows].

-spec rules() -> [rabbit_hot_backup_settings:rule()].
rules() ->
    [list_to_atom(Rule) || {"retention." ++ Rule, _, _, _, _} <- retention()].

-spec for_copies([row()]) -> [row()].
for_copies(Rows) ->
    [{"copy_to." ++ Name, Type, Default, Access, ""} || {Name, Type, Default, Access, _} <- Rows].

-spec key(Name :: string()) -> rabbit_hot_backup_setting:key().
key("retention." ++ Rule) -> {retention, list_to_atom(Rule)};
key("copy_to.retention." ++ Rule) -> {copy_retention, list_to_atom(Rule)};
key("copy_to." ++ Name) -> key("copy_" ++ Name);
key(Name) -> list_to_atom([case Character of $. -> $_; _ -> Character end || Character <- Name]).

-spec variable(Name :: string(), access()) -> {repository | copy, string()} | none.
variable("copy_to." ++ _, {store, Variable}) -> {copy, copy_variable(Variable)};
variable(_, {store, Variable}) -> {repository, Variable};
variable(_, _) -> none.

-spec copy_variable(Variable :: string()) -> string().
%% The name of a store variable for the copy destination.
copy_variable("HOT_BACKUP_" ++ Name) -> copy_variable(Name);
copy_variable(Name) -> "HOT_BACKUP_COPY_" ++ Name.
