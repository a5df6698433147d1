using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Chunks;
using Quorate.S3.Door.Lifecycle;
using Quorate.S3.Door.Upkeep;
using Quorate.S3.Machine;
using Quorate.S3.Machine.Bodies;

namespace Quorate.S3.Door;

/// <summary>What the clients of one keyspace share on this member. Thread-safe.</summary>
/// <param name="node">The node.</param>
/// <param name="name">The keyspace's name. It need not exist yet.</param>
/// <param name="bodies">Returns the store of the keyspace whose index is a shard.</param>
/// <param name="run">A random number, which makes the ids of bodies and requests unique.</param>
/// <param name="scheduler">The threads and the clock. Null means those of a real node.</param>
internal sealed class S3Keyspace(
    INodeClient node, string name, Func<ShardId, IBodyStore> bodies, ulong run, DoorScheduler? scheduler = null)
    : KeyspaceHandle(new(node, S3Kind.Machine.Name), name, S3Kind.Machine.Id, scheduler)
{
    private ulong _bodies;
    private ulong _requests;

    /// <summary>The sizes and periods of the store.</summary>
    public S3Limits Limits { get; init; } = S3Limits.Default;

    /// <summary>The domains whose subdomains name buckets.</summary>
    public ImmutableArray<string> Domains { get; init; } = ["localhost"];

    /// <summary>The host names that unencrypted requests may use. Empty, or with <c>*</c>, it allows all.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The names of all services at the shared AWS port.</summary>
    public ImmutableArray<string> AwsServices { get; init; } = [];

    /// <summary>Reaches the destinations of event notifications. Without it, no bucket can get rules.</summary>
    public IEventRelay? Relay { get; init; }

    /// <summary>The member's upkeep, which knows whether it still verifies its chunk files.</summary>
    public StorageUpkeep? Upkeep { get; init; }

    /// <summary>The parsed lifecycle rules of buckets.</summary>
    public LifecycleCache Lifecycles { get; } = new();

    /// <summary>The parsed policies of buckets.</summary>
    public PolicyCache Policies { get; } = new();

    /// <summary>Counts the requests.</summary>
    public RequestMeters Meters { get; } = new();

    /// <summary>Keeps listings from using all processors. On the simulator's one thread, none ever waits.</summary>
    public ScanScheduler Scans { get; } = new();

    /// <summary>Adapts transfers to a lack of space.</summary>
    public SpaceGuard Space => field ??= new(this);

    /// <summary>Compares the passwords that the console sends.</summary>
    public Passwords Passwords => field ??= new(PasswordForm.Hash);

    /// <inheritdoc/>
    public override ShardId? Find() => Lookup(out _)?.Shard;

    /// <summary>Returns the index, or throws an error that tells the operator what to do.</summary>
    public ShardId Require() => Lookup(out bool exists)?.Shard ?? throw new S3Exception(
        S3Error.ServiceUnavailable,
        IsRestoring ? $"The keyspace {Name} is being restored."
        : exists ? $"The keyspace {Name} is not an S3 keyspace. Assign another one with --keyspace-listen."
        : Node.IsCatchingUp || Node.IsJoining ? "This member is still starting. Try again, or try another member."
        : $"The keyspace {Name} does not exist yet. Create it with: quorate keyspace create {Name} --kind s3");

    /// <summary>Returns the store for the bodies of an index.</summary>
    public IBodyStore BodiesOf(ShardId index) => bodies(index);

    /// <summary>Returns an id that no body has had.</summary>
    public BodyId NewBodyId(ushort slot, uint epoch) => new(slot, epoch, run, Interlocked.Increment(ref _bodies));

    /// <summary>Returns the id of the next request. In hexadecimal it begins with a letter, unlike a number.</summary>
    public ulong NewRequestId() => (run + Interlocked.Increment(ref _requests)) | (0xAUL << 60);
}
