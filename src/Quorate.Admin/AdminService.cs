using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Safety;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.Rpc.Transactions;

namespace Quorate.Admin;

/// <summary>
/// The cluster's administration, as the clients of one keyspace reach it. <see cref="AdminRpcs"/> names the handler of
/// each RPC and the role that it requires. Like <see cref="RpcService"/>, it knows nothing of HTTP. Any thread.
/// </summary>
internal sealed class AdminService : IAdminService
{
    private readonly ServedKeyspace _served;
    private readonly LocalLogins _localLogins;
    private readonly UserSpreader _spreader;
    private readonly ClusterKeyAdmin _keys;
    private readonly RecentVerdict _verdict;

    private AdminService(
        ServedKeyspace served, ExposureSurvey? survey, PrepareLocation prepareLocation, bool hasBackupKey,
        DoorHost? host, IPeerDirectory? peers)
    {
        _served = served;
        var records = new ClusterRecords(served);
        Passwords = new Passwords(served.Member.Kinds.Find(served.Machine)?.PasswordForm ?? PasswordForm.Hash);
        UserSpreader spreader = _spreader = new(served.Node, machine =>
            served.Member.Kinds.Find(machine)?.Commands.Any(static one => ClusterKeyAdmin.Serves(one.Name)) == true);
        _keys = new ClusterKeyAdmin(served.Node, spreader);
        var safety = new SafetySurvey(served.Member);
        _verdict = new RecentVerdict(safety, served.Node.Time);
        Members = new MemberAdmin(served, records, safety);
        Placement = new PlacementAdmin(served, records, safety);
        Sites = new SiteAdmin(served, records);
        Restores = new RestoreAdmin(served, records, Placement, Sites, spreader);
        Transactions = new TransactionAdmin(served);
        Moments = new MomentAdmin(served, Transactions);
        Limits = new LimitAdmin(served, records);
        var deletion = new KeyspaceDeletion(served, records, Transactions);
        Keyspaces = new KeyspaceAdmin(served, records, Placement, Sites, spreader, Restores, deletion, Limits);
        Resets = new ResetAdmin(served, records, Keyspaces, spreader);
        Listing = new KeyspaceListing(served, records);
        Kind = new KindAdmin(served, _keys);
        Seeds = new SeedAdmin(served, host);
        Exposure = new ExposureAdmin(served, survey);
        Shards = new ShardAdmin(served, records);
        Recovery = new RecoveryAdmin(served, peers);
        Schedule = new ScheduleAdmin(served, prepareLocation, hasBackupKey);
        Users = new UserAdmin(served, Passwords, spreader);
        Logins = new Logins(served, Passwords, Users, spreader);
        Rotation = new PasswordAdmin(served, Passwords, Users, spreader, Logins.Fresh);
        _localLogins = new LocalLogins(served, Logins);
        ClusterLogins = new ClusterLogins(served.Node, Logins);
        Access = new ClusterAccessAdmin(served, Users, survey);
        Backups = new BackupAdmin(served);
        Chunks = new ChunkAdmin(served, Restores);
    }

    /// <inheritdoc/>
    public Passwords Passwords { get; }

    /// <summary>Lists and changes the members.</summary>
    public MemberAdmin Members { get; }

    /// <summary>Reports and changes where replicas are.</summary>
    public PlacementAdmin Placement { get; }

    /// <summary>Creates, changes and deletes keyspaces.</summary>
    public KeyspaceAdmin Keyspaces { get; }

    /// <summary>Sets the limits of keyspaces.</summary>
    public LimitAdmin Limits { get; }

    /// <summary>Changes the sites of available keyspaces.</summary>
    public SiteAdmin Sites { get; }

    /// <summary>Restores keyspaces into the running cluster.</summary>
    public RestoreAdmin Restores { get; }

    /// <summary>Resets a test cluster. Only that of the default keyspace is used.</summary>
    public ResetAdmin Resets { get; }

    /// <summary>Lists the keyspaces.</summary>
    public KeyspaceListing Listing { get; }

    /// <summary>Runs the commands of the keyspace's kind.</summary>
    public KindAdmin Kind { get; }

    /// <summary>Carries the connections over which a seed file is applied.</summary>
    public SeedAdmin Seeds { get; }

    /// <summary>Lists what anonymous clients can use.</summary>
    public ExposureAdmin Exposure { get; }

    /// <summary>Splits shards.</summary>
    public ShardAdmin Shards { get; }

    /// <summary>Recovers shards that have lost their quorum.</summary>
    public RecoveryAdmin Recovery { get; }

    /// <summary>Sets and reports the backup schedule.</summary>
    public ScheduleAdmin Schedule { get; }

    /// <summary>Manages users and roles.</summary>
    public UserAdmin Users { get; }

    /// <summary>Changes, rotates and retires passwords.</summary>
    public PasswordAdmin Rotation { get; }

    /// <summary>Manages the lock, and the rights of roles in keyspaces.</summary>
    public ClusterAccessAdmin Access { get; }

    /// <summary>Logs users in.</summary>
    public Logins Logins { get; }

    /// <summary>Checks the users of the cluster. Only that of the default keyspace is used.</summary>
    public ClusterLogins ClusterLogins { get; }

    /// <summary>Streams backups.</summary>
    public BackupAdmin Backups { get; }

    /// <summary>Pins views for backups as of one moment.</summary>
    public MomentAdmin Moments { get; }

    /// <summary>Lists unfinished transactions, and ends them by hand.</summary>
    public TransactionAdmin Transactions { get; }

    /// <summary>The chunks of backups and restores.</summary>
    public ChunkAdmin Chunks { get; }

    /// <summary>Describes the administration to the client port.</summary>
    /// <param name="survey">Asks all members for their ports. Default: no member is asked.</param>
    /// <param name="prepareLocation">Prepares the location of a backup schedule. Default: it refuses all.</param>
    /// <param name="hasBackupKey">True if this member encrypts its backups.</param>
    /// <param name="host">Has the doors that seed files use. Default: there are none.</param>
    /// <param name="peers">Keeps the member's links. Default: an operator can introduce no members.</param>
    public static Administration Describe(
        ExposureSurvey? survey = null, PrepareLocation? prepareLocation = null, bool hasBackupKey = false,
        DoorHost? host = null, IPeerDirectory? peers = null)
    {
        prepareLocation ??= static (_, _, _) => Task.FromResult<string?>("this server takes no scheduled backups");
        return new(
            AdminRpcs.Calls, AdminRpcs.Streams,
            served => new AdminService(served, survey, prepareLocation, hasBackupKey, host, peers));
    }

    /// <summary>Returns the administration of a service's keyspace.</summary>
    public static AdminService Of(RpcService service) => (AdminService)service.Admin;

    /// <inheritdoc/>
    public ValueTask<(RpcCall Call, RpcError? Error)> IdentifyAsync(RpcCall call) =>
        _localLogins.IdentifyAsync(call);

    /// <inheritdoc/>
    public ValueTask<(UserRights? Rights, RpcError? Error)> LoginAsync(
        string name, string password, CancellationToken stop) => ClusterLogins.LoginAsync(name, password, stop);

    /// <inheritdoc/>
    public ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        INodeClient node = _served.Node;
        if (ResetCalls.IsQuestion(question.Span)) { return Resets.AnswerAsync(shard, question, stop); }
        if (SafetyQuestion.IsQuestion(shard, question.Span)) { return SafetyQuestion.AnswerAsync(_served.Member); }
        return shard == ShardRequest.NoShard && RecoveryDriver.Of(node) is { } recovery ? recovery.AnswerAsync(question)
            : RestoreSender.IsQuestion(question.Span) ? RestoreSender.AnswerAsync(node, shard, question, stop)
            : AdministratorCheck.IsQuestion(question.Span)
                ? new AdministratorCheck(node, _served.Member.Auth, _served.Kinds).AnswerAsync(shard, question, stop)
            : AccessQuestions.IsQuestion(question.Span)
                ? AccessQuestions.AnswerAsync(_served, shard, question, stop)
            : ClusterLogins.IsQuestion(question.Span) ? ClusterLogins.AnswerAsync(question, stop)
            : ClusterKeyAdmin.IsQuestion(question.Span) ? _keys.AnswerAsync(question, stop)
            : GroupDump.AnswerAsync(node, _served.Kinds, shard, question, stop);
    }

    /// <inheritdoc/>
    public Task<SafetyVerdict> SafetyAsync(TimeSpan wait) => _verdict.GetAsync(wait);

    /// <inheritdoc/>
    public IAsyncDisposable Start()
    {
        var reconciler = new UserReconciler(_served.Node, _spreader);
        reconciler.Start();
        return reconciler;
    }
}
