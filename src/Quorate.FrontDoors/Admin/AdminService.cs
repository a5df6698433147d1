using Quorate.FrontDoors.Common;
using Quorate.FrontDoors.Etcd;

namespace Quorate.FrontDoors.Admin;

/// <summary>
/// The cluster's administration, as the clients of one keyspace reach it. <see cref="EtcdRpcs"/> names the handler of
/// each RPC and the role that it requires. Like <see cref="EtcdService"/>, it knows nothing of HTTP. Any thread.
/// </summary>
internal sealed class AdminService
{
    /// <param name="served">The keyspace that is called.</param>
    public AdminService(ServedKeyspace served)
    {
        var records = new ClusterRecords(served);
        Passwords = new Passwords(served.Options.Kinds.Find(served.Machine)?.PasswordForm ?? PasswordForm.Hash);
        var spreader = new UserSpreader(served.Node);
        Members = new MemberAdmin(served, records);
        Placement = new PlacementAdmin(served, records);
        Sites = new SiteAdmin(served, records);
        Restores = new RestoreAdmin(served, records, Placement, Sites, spreader);
        Transactions = new TransactionAdmin(served);
        Moments = new MomentAdmin(served, Transactions);
        Keyspaces = new KeyspaceAdmin(
            served, records, Placement, Sites, spreader, Restores, new KeyspaceDeletion(served, records, Transactions));
        Listing = new KeyspaceListing(served, records);
        Kind = new KindAdmin(served);
        Exposure = new ExposureAdmin(served);
        Shards = new ShardAdmin(served, records);
        Recovery = new RecoveryAdmin(served);
        Schedule = new ScheduleAdmin(served);
        Users = new UserAdmin(served, Passwords, spreader);
        Logins = new Logins(served, Passwords, Users, spreader);
        LocalLogins = new LocalLogins(served, Logins);
        Access = new ClusterAccessAdmin(served, Users);
        Backups = new BackupAdmin(served);
        Chunks = new ChunkAdmin(served, Restores);
    }

    /// <summary>Hashes and compares the passwords of the keyspace's users.</summary>
    public Passwords Passwords { get; }

    /// <summary>Lists and changes the members.</summary>
    public MemberAdmin Members { get; }

    /// <summary>Reports and changes where replicas are.</summary>
    public PlacementAdmin Placement { get; }

    /// <summary>Creates, changes and deletes keyspaces.</summary>
    public KeyspaceAdmin Keyspaces { get; }

    /// <summary>Changes the sites of available keyspaces.</summary>
    public SiteAdmin Sites { get; }

    /// <summary>Restores keyspaces into the running cluster.</summary>
    public RestoreAdmin Restores { get; }

    /// <summary>Lists the keyspaces.</summary>
    public KeyspaceListing Listing { get; }

    /// <summary>Runs the commands of the keyspace's kind.</summary>
    public KindAdmin Kind { get; }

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

    /// <summary>Manages the lock, and the rights of roles in keyspaces.</summary>
    public ClusterAccessAdmin Access { get; }

    /// <summary>Logs users in.</summary>
    public Logins Logins { get; }

    /// <summary>Identifies callers without a quorum.</summary>
    public LocalLogins LocalLogins { get; }

    /// <summary>Streams backups.</summary>
    public BackupAdmin Backups { get; }

    /// <summary>Pins views for backups as of one moment.</summary>
    public MomentAdmin Moments { get; }

    /// <summary>Lists unfinished transactions, and ends them by hand.</summary>
    public TransactionAdmin Transactions { get; }

    /// <summary>The chunks of backups and restores.</summary>
    public ChunkAdmin Chunks { get; }
}
