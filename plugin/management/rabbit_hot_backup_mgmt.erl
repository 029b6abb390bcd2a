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
    [resource("/hot-backup/status", node, status),
     resource("/hot-backup/protection", node, protection),
     resource("/hot-backup/setup", setup, setup),
     resource("/hot-backup/run", setup, run),
     resource("/hot-backup/failure/seen", node, seen),
     resource("/hot-backup/identity/acknowledge", node, acknowledge),
     resource("/hot-backup/succession/review", node, review),
     resource("/hot-backup/succession/confirm", node, confirm),
     resource("/hot-backup/standby", node, standby),
     resource("/hot-backup/standby/promote", node, promote),
     resource("/hot-backup/standby/resume", node, resume),
     resource("/hot-backup/settings", settings, settings),
     resource("/hot-backup/settings/check", settings, check),
     resource("/hot-backup/prune", node, prune),
     resource("/hot-backup/health/checks/last-verified/within/:within/:unit", node, last_verified),
     resource("/hot-backup/jobs", jobs, jobs),
     resource("/hot-backup/jobs/:job", jobs, job),
     resource("/hot-backup/undo", jobs, undo),
     resource("/hot-backup/undo/plan", jobs, undo_plan),
     resource("/hot-backup/timeline", timeline, timeline),
     resource("/hot-backup/search", search, search),
     resource("/hot-backup/history", history, history),
     resource("/hot-backup/deleted-queues", history, deleted),
     resource("/hot-backup/backups", backups, backups),
     resource(?BACKUP, backups, backup),
     resource(?BACKUP "/queues", backups, queues),
     resource(?BACKUP "/messages", backups, messages),
     resource(?BACKUP "/files", backups, files),
     resource(?BACKUP "/configuration", backups, configuration),
     resource(?BACKUP "/log", backups, log),
     resource(?BACKUP "/findings", backups, findings),
     resource(?BACKUP "/definitions", backups, definitions),
     resource(?BACKUP "/protection", backups, protection),
     resource(?BACKUP "/verification", jobs, verification),
     resource(?BACKUP "/drill", jobs, drill),
     resource(?BACKUP "/restore", jobs, restore),
     resource(?BACKUP "/restore/plan", jobs, plan),
     resource("/hot-backup/copies", copies, copies),
     resource(?COPY, copies, copy),
     resource(?COPY "/queues", copies, queues),
     resource(?COPY "/restore", copies, restore),
     resource(?COPY "/restore/plan", copies, plan),
     {?BACKUP "/download", rabbit_hot_backup_mgmt_download, []}].

-spec web_ui() -> [{javascript, binary()}].
%% RabbitMQ up to 4.0 loads no more than one file of an extension.
web_ui() ->
    [{javascript, <<"hot-backup.js">>}].

-spec resource(string(), node | setup | settings | jobs | history | timeline | search | copies | backups, atom()) ->
          {string(), module(), term()}.
resource(Path, Family, Name) ->
    {Path, rabbit_hot_backup_mgmt_resource, {list_to_atom(lists:concat([?MODULE, "_", Family])), Name}}.
