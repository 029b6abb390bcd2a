%% The plugin's part of the management plugin, which finds it when both are enabled: the routes of
%% the HTTP API and the page. docs/openapi.json has the API.
-module(rabbit_hot_backup_mgmt).

-behaviour(rabbit_mgmt_extension).

-export([dispatcher/0, web_ui/0]).

-define(BACKUP, "/hot-backup/backups/:id").
-define(COPY, "/hot-backup/copies/:id").

-spec dispatcher() -> [{string(), module(), term()}].
%% All paths are below /api.
dispatcher() ->
    [resource("/hot-backup/status", rabbit_hot_backup_mgmt_node, status),
     resource("/hot-backup/protection", rabbit_hot_backup_mgmt_node, protection),
     resource("/hot-backup/setup", rabbit_hot_backup_mgmt_setup, setup),
     resource("/hot-backup/setup/key", rabbit_hot_backup_mgmt_setup, key),
     resource("/hot-backup/recovery", rabbit_hot_backup_mgmt_node, recovery),
     resource("/hot-backup/recovery/kept", rabbit_hot_backup_mgmt_node, recovery_kept),
     resource("/hot-backup/run", rabbit_hot_backup_mgmt_setup, run),
     resource("/hot-backup/failure/seen", rabbit_hot_backup_mgmt_node, seen),
     resource("/hot-backup/identity/acknowledge", rabbit_hot_backup_mgmt_node, acknowledge),
     resource("/hot-backup/succession/review", rabbit_hot_backup_mgmt_node, review),
     resource("/hot-backup/succession/confirm", rabbit_hot_backup_mgmt_node, confirm),
     resource("/hot-backup/standby", rabbit_hot_backup_mgmt_node, standby),
     resource("/hot-backup/standby/promote", rabbit_hot_backup_mgmt_node, promote),
     resource("/hot-backup/standby/resume", rabbit_hot_backup_mgmt_node, resume),
     resource("/hot-backup/settings", rabbit_hot_backup_mgmt_settings, settings),
     resource("/hot-backup/settings/check", rabbit_hot_backup_mgmt_settings, check),
     resource("/hot-backup/prune", rabbit_hot_backup_mgmt_node, prune),
     resource("/hot-backup/health/checks/last-verified/within/:within/:unit",
              rabbit_hot_backup_mgmt_node, last_verified),
     resource("/hot-backup/jobs", rabbit_hot_backup_mgmt_jobs, jobs),
     resource("/hot-backup/jobs/:job", rabbit_hot_backup_mgmt_jobs, job),
     resource("/hot-backup/undo", rabbit_hot_backup_mgmt_jobs, undo),
     resource("/hot-backup/undo/plan", rabbit_hot_backup_mgmt_jobs, undo_plan),
     resource("/hot-backup/timeline", rabbit_hot_backup_mgmt_timeline, timeline),
     resource("/hot-backup/search", rabbit_hot_backup_mgmt_search, search),
     resource("/hot-backup/history", rabbit_hot_backup_mgmt_history, history),
     resource("/hot-backup/deleted-queues", rabbit_hot_backup_mgmt_history, deleted),
     resource("/hot-backup/backups", rabbit_hot_backup_mgmt_backups, backups),
     resource(?BACKUP, rabbit_hot_backup_mgmt_backups, backup),
     resource(?BACKUP "/queues", rabbit_hot_backup_mgmt_backups, queues),
     resource(?BACKUP "/messages", rabbit_hot_backup_mgmt_backups, messages),
     resource(?BACKUP "/files", rabbit_hot_backup_mgmt_backups, files),
     resource(?BACKUP "/configuration", rabbit_hot_backup_mgmt_backups, configuration),
     resource(?BACKUP "/log", rabbit_hot_backup_mgmt_backups, log),
     resource(?BACKUP "/findings", rabbit_hot_backup_mgmt_backups, findings),
     resource(?BACKUP "/definitions", rabbit_hot_backup_mgmt_backups, definitions),
     resource(?BACKUP "/protection", rabbit_hot_backup_mgmt_backups, protection),
     resource(?BACKUP "/verification", rabbit_hot_backup_mgmt_jobs, verification),
     resource(?BACKUP "/drill", rabbit_hot_backup_mgmt_jobs, drill),
     resource(?BACKUP "/restore", rabbit_hot_backup_mgmt_jobs, restore),
     resource(?BACKUP "/restore/plan", rabbit_hot_backup_mgmt_jobs, plan),
     resource("/hot-backup/copies", rabbit_hot_backup_mgmt_copies, copies),
     resource(?COPY, rabbit_hot_backup_mgmt_copies, copy),
     resource(?COPY "/queues", rabbit_hot_backup_mgmt_copies, queues),
     resource(?COPY "/restore", rabbit_hot_backup_mgmt_copies, restore),
     resource(?COPY "/restore/plan", rabbit_hot_backup_mgmt_copies, plan),
     {?BACKUP "/download", rabbit_hot_backup_mgmt_download, []}].

-spec web_ui() -> [{javascript, binary()}].
%% RabbitMQ up to 4.0 loads no more than one file of an extension.
web_ui() ->
    [{javascript, <<"hot-backup.js">>}].

-spec resource(Path :: string(), Handler :: module(), Name :: atom()) ->
          {string(), module(), term()}.
resource(Path, Handler, Name) ->
    {Path, rabbit_hot_backup_mgmt_resource, {Handler, Name}}.
