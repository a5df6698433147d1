namespace Quorate.Conformance.Tests.Access;

/// <summary>Who may use a route to a keyspace that requires a login.</summary>
internal enum Need
{
    /// <summary>It returns no key and no value, and changes nothing.</summary>
    Nothing,

    /// <summary>A user of the keyspace; the route returns no key and no value.</summary>
    Login,

    /// <summary>A user of the keyspace with rights to the keys.</summary>
    Rights,

    /// <summary>An administrator of the keyspace.</summary>
    Administrator,

    /// <summary>The role root of the keyspace default; other keyspaces do not serve it.</summary>
    ClusterRoot,
}

/// <summary>Every RPC and every dashboard route, with what it needs and a request that would do something.</summary>
internal static class DataRoutes
{
    // KEY stands for the key that holds the secret.
    private const string Key = """{"key":"KEY"}""";
    private const string Name = """{"name":"KEY"}""";
    private const string Leader = """{"leader":{"name":"KEY","key":"KEY","rev":"2"}}""";
    private const string User = """{"name":"app"}""";
    private const string Other = """{"name":"team"}""";

    public static readonly Dictionary<string, (Need Need, string Request)> Rpcs = new()
    {
        ["KV/Range"] = (Need.Rights, Key),
        ["KV/RangeStream"] = (Need.Rights, Key),
        ["KV/Put"] = (Need.Rights, """{"key":"KEY","prev_kv":true}"""),
        ["KV/DeleteRange"] = (Need.Rights, """{"key":"KEY","prev_kv":true}"""),
        ["KV/Txn"] = (Need.Rights, """{"success":[{"request_range":{"key":"KEY"}}]}"""),
        ["KV/Compact"] = (Need.Administrator, """{"revision":"2"}"""),
        ["Watch/Watch"] = (Need.Rights, """{"create_request":{"key":"KEY","start_revision":"1"}}"""),
        ["Lease/LeaseGrant"] = (Need.Login, """{"TTL":"60"}"""),
        ["Lease/LeaseRevoke"] = (Need.Login, """{"ID":"1"}"""),
        ["Lease/LeaseKeepAlive"] = (Need.Login, """{"ID":"1"}"""),
        ["Lease/LeaseTimeToLive"] = (Need.Login, """{"ID":"1","keys":true}"""),
        ["Lease/LeaseLeases"] = (Need.Login, "{}"),
        ["Lock/Lock"] = (Need.Rights, Name),
        ["Lock/Unlock"] = (Need.Rights, Key),
        ["Election/Campaign"] = (Need.Rights, Name),
        ["Election/Proclaim"] = (Need.Rights, Leader),
        ["Election/Leader"] = (Need.Rights, Name),
        ["Election/Observe"] = (Need.Rights, Name),
        ["Election/Resign"] = (Need.Rights, Leader),
        ["Maintenance/Snapshot"] = (Need.Administrator, "{}"),
        ["Maintenance/Hash"] = (Need.Administrator, "{}"),
        ["Maintenance/HashKV"] = (Need.Administrator, "{}"),
        ["Maintenance/Alarm"] = (Need.Administrator, """{"action":"ACTIVATE","alarm":"NOSPACE"}"""),
        ["Maintenance/Defragment"] = (Need.Administrator, "{}"),
        ["Maintenance/Downgrade"] = (Need.Administrator, "{}"),
        ["Maintenance/MoveLeader"] = (Need.Administrator, "{}"),
        ["Maintenance/Status"] = (Need.Nothing, "{}"),
        ["Auth/AuthEnable"] = (Need.Administrator, "{}"),
        ["Auth/AuthDisable"] = (Need.Administrator, "{}"),
        ["Auth/UserAdd"] = (Need.Administrator, """{"name":"root","password":"mine"}"""),
        ["Auth/UserGet"] = (Need.Administrator, """{"name":"root"}"""),
        ["Auth/UserList"] = (Need.Administrator, "{}"),
        ["Auth/UserDelete"] = (Need.Administrator, User),
        ["Auth/UserChangePassword"] = (Need.Administrator, """{"name":"root","password":"mine"}"""),
        ["Auth/UserGrantRole"] = (Need.Administrator, """{"user":"app","role":"root"}"""),
        ["Auth/UserRevokeRole"] = (Need.Administrator, """{"name":"app","role":"r"}"""),
        ["Auth/RoleAdd"] = (Need.Administrator, User),
        ["Auth/RoleGet"] = (Need.Administrator, """{"role":"root"}"""),
        ["Auth/RoleList"] = (Need.Administrator, "{}"),
        ["Auth/RoleDelete"] = (Need.Administrator, """{"role":"r"}"""),
        ["Auth/RoleGrantPermission"] = (Need.Administrator, """{"name":"r","perm":{"key":"KEY"}}"""),
        ["Auth/RoleRevokePermission"] = (Need.Administrator, """{"role":"r","key":"KEY"}"""),
        ["Auth/AuthStatus"] = (Need.Nothing, "{}"),
        ["Auth/Authenticate"] = (Need.Nothing, User),
        ["Access/SetLock"] = (Need.ClusterRoot, """{"locked":true}"""),
        ["Access/SetTrust"] = (Need.Administrator, """{"trusted":true}"""),
        ["Access/SetPassword"] = (Need.Administrator, """{"user":"root","password":"mine","keep_old":true}"""),
        ["Access/RetirePassword"] = (Need.Administrator, """{"user":"root"}"""),
        ["Access/SetPublic"] = (Need.ClusterRoot, """{"keyspace":"s3","bucket":"photos","allowed":true}"""),
        ["Access/Grant"] = (Need.ClusterRoot, """{"role":"r","grant":{"keyspace":"*","right":"admin"}}"""),
        ["Access/Revoke"] = (Need.ClusterRoot, """{"role":"r","keyspace":"*"}"""),
        ["Access/Grants"] = (Need.ClusterRoot, """{"role":"r"}"""),
        ["Cluster/MemberList"] = (Need.Nothing, "{}"),
        ["Cluster/MemberAdd"] = (Need.ClusterRoot, """{"peerURLs":["http://127.0.0.1:0"],"isLearner":true}"""),
        ["Cluster/MemberPromote"] = (Need.ClusterRoot, """{"ID":"1"}"""),
        ["Cluster/MemberUpdate"] = (Need.ClusterRoot, """{"ID":"1","peerURLs":["http://127.0.0.1:0"]}"""),
        ["Cluster/MemberRemove"] = (Need.ClusterRoot, """{"ID":"1"}"""),
        ["Keyspaces/Create"] = (Need.ClusterRoot, User),
        ["Keyspaces/Update"] = (Need.ClusterRoot, Other),
        ["Keyspaces/SetLimits"] = (Need.ClusterRoot, """{"name":"team","limits":{"weight":1}}"""),
        ["Keyspaces/Changes"] = (Need.ClusterRoot, """{"name":"default","on":true}"""),
        ["Keyspaces/Command"] = (Need.Administrator, "{}"),
        ["Keyspaces/Copies"] = (Need.ClusterRoot, Other),
        ["Keyspaces/Label"] = (Need.ClusterRoot, Other),
        ["Keyspaces/Sites"] = (Need.ClusterRoot, Other),
        ["Keyspaces/Grow"] = (Need.ClusterRoot, """{"name":"team","shards":1}"""),
        ["Keyspaces/AutoSplit"] = (Need.ClusterRoot, """{"name":"team","auto_split":{"off":true}}"""),
        ["Keyspaces/Split"] = (Need.ClusterRoot, """{"shard":"2","slot":1}"""),
        ["Restores/Begin"] = (Need.ClusterRoot, "{}"),
        ["Restores/Write"] = (Need.ClusterRoot, "{}"),
        ["Restores/WriteChunk"] = (Need.ClusterRoot, "{}"),
        ["Seeds/Connect"] = (Need.ClusterRoot, "{}"),
        ["Restores/CompareRows"] = (Need.Administrator, "{}"),
        ["Restores/ReadChunks"] = (Need.Administrator, "{}"),
        ["Restores/Seal"] = (Need.ClusterRoot, "{}"),
        ["Restores/Finish"] = (Need.ClusterRoot, "{}"),
        ["Restores/Cancel"] = (Need.ClusterRoot, "{}"),
        ["Keyspaces/Delete"] = (Need.ClusterRoot, Other),
        ["Transactions/List"] = (Need.ClusterRoot, "{}"),
        ["Transactions/Settle"] = (Need.ClusterRoot, "{}"),
        ["Transactions/Reopen"] = (Need.ClusterRoot, "{}"),
        ["Transactions/PinMoment"] = (Need.ClusterRoot, "{}"),
        ["Keyspaces/List"] = (Need.ClusterRoot, "{}"),
        ["BackupSchedule/Set"] = (Need.ClusterRoot, "{}"),
        ["BackupSchedule/Show"] = (Need.ClusterRoot, "{}"),
        ["BackupSchedule/Clear"] = (Need.ClusterRoot, "{}"),
        ["BackupSchedule/Run"] = (Need.ClusterRoot, "{}"),
        ["Placements/Status"] = (Need.ClusterRoot, "{}"),
        ["Placements/SetMode"] = (Need.ClusterRoot, "{}"),
        ["Placements/Move"] = (Need.ClusterRoot, "{}"),
        ["Cluster/Reset"] = (Need.ClusterRoot, "{}"),
        ["Placements/Switch"] = (Need.ClusterRoot, "{}"),
        ["Recovery/Introduce"] = (Need.ClusterRoot, "{}"),
        ["Recovery/Plan"] = (Need.ClusterRoot, "{}"),
        ["Recovery/Step"] = (Need.ClusterRoot, "{}"),
        ["Health/Check"] = (Need.Nothing, "{}"),
        ["Health/List"] = (Need.Nothing, "{}"),
        ["Health/Watch"] = (Need.Nothing, "{}"),
        ["Exposure/List"] = (Need.ClusterRoot, "{}"),
    };

    /// <summary>What each needs beside a session of the dashboard.</summary>
    public static readonly Dictionary<string, Need> Dashboard = new()
    {
        ["keys/keyspaces"] = Need.Nothing,
        ["keys/list"] = Need.Rights,
        ["keys/show"] = Need.Rights,
        ["keys/versions"] = Need.Rights,
        ["keys/put"] = Need.Rights,
        ["keys/delete"] = Need.Rights,
        ["keys/edit"] = Need.Rights,
        ["streams"] = Need.Rights,
        ["streams/messages"] = Need.Rights,
        ["streams/preview-reset"] = Need.Rights,
        ["streams/produce"] = Need.Rights,
        ["streams/create-topic"] = Need.Rights,
        ["streams/delete-topic"] = Need.Rights,
        ["streams/reset-offsets"] = Need.Rights,
        ["objects/read"] = Need.Rights,
        ["objects/write"] = Need.Rights,
        ["tables/read"] = Need.Rights,
        ["tables/write"] = Need.Rights,
        ["users/list"] = Need.Administrator,
        ["users/create"] = Need.Administrator,
        ["users/retire-password"] = Need.Administrator,
        ["users/password"] = Need.Administrator,
        ["users/grant-role"] = Need.Administrator,
        ["users/revoke-role"] = Need.Administrator,
        ["users/delete"] = Need.Administrator,
        ["access-keys/list"] = Need.Login,
        ["access-keys/create"] = Need.Login,
        ["access-keys/expire"] = Need.Login,
        ["access-keys/delete"] = Need.Login,
        ["queues/list"] = Need.Rights,
        ["queues/show"] = Need.Rights,
        ["queues/peek"] = Need.Rights,
        ["queues/peek-held"] = Need.Rights,
        ["queues/topics"] = Need.Rights,
        ["queues/exchanges"] = Need.Rights,
        ["queues/purge"] = Need.Rights,
        ["queues/redrive"] = Need.Rights,
        ["security"] = Need.Nothing, // It needs a session of root, and returns no data.
        ["transactions"] = Need.Nothing, // It hides the keys that the session's user may not read.
        ["keyspaces/limits"] = Need.ClusterRoot,
        ["maintenance/move-leader"] = Need.Administrator,
        ["maintenance/compact"] = Need.Administrator,
        ["maintenance/disarm"] = Need.Nothing, // It lists the alarms, and clears each by Maintenance/Alarm.
    };
}
