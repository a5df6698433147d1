using System.Collections.Immutable;
using System.Text;
using Quorate.FrontDoors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines.Common;

namespace Quorate.S3.Door.Keys;

/// <summary>Creates, lists and deletes access keys. Users manage their own, and administrators manage all.</summary>
internal static class KeyAdmin
{
    /// <summary>Creates a key. The payload is the secret. Without a user, the key is for the sender.</summary>
    public const string Create = "key-create";

    /// <summary>Lists the keys that the sender may manage.</summary>
    public const string List = "key-list";

    /// <summary>Deletes a key.</summary>
    public const string Delete = "key-delete";

    private const int MaxOwnKeys = 100; // One user must not use up the keyspace's limit.

    /// <summary>The commands. Each replies with a list of <see cref="KeyInfo"/>.</summary>
    public static ImmutableArray<KindCommand> Commands { get; } =
    [
        new(Create, CreateAsync) { IsForEveryUser = true },
        new(List, static request => new(KeyInfo.Write(Visible(request)))) { IsForEveryUser = true },
        new(Delete, DeleteAsync) { IsForEveryUser = true },
    ];

    private static async ValueTask<ReadOnlyMemory<byte>> CreateAsync(KindRequest request)
    {
        string secret = Encoding.UTF8.GetString(request.Payload.Span);
        bool isValid = KeyFormat.IsId(request.Key) && KeyFormat.IsSecret(secret);
        KeyOwner owner = isValid ? OwnerOf(request) : throw new KindCommandException(KeyFormat.Rules);
        if (!request.IsAdministrator && Visible(request).Count() >= MaxOwnKeys)
        {
            throw new KindCommandException($"a user can create at most {MaxOwnKeys} access keys; delete one first");
        }

        // The same key may be stored again: after an unknown outcome, or to keep it after a change of the password.
        var key = new AccessKey(request.Key, secret, owner.Caller.User, owner.Binding);
        bool isSame =
            AccessKeyQueries.Find(request.View, key.Id) is { } old && old.User == key.User && old.Secret == secret;
        IndexReply reply = await ProposeAsync(request, new PutAccessKey(key, Replaces: isSame)).ConfigureAwait(false);
        return KeyInfo.Write(new KeyInfo(key.Id, key.User, reply.Time.Wall, IsValid: true));
    }

    private static async ValueTask<ReadOnlyMemory<byte>> DeleteAsync(KindRequest request)
    {
        KeyInfo key = Visible(request).FirstOrDefault(one => one.Id == request.Key)
            ?? throw new KindCommandException("the access key does not exist; see 'quorate s3 key list'");
        await ProposeAsync(request, new DeleteAccessKey(key.Id)).ConfigureAwait(false);
        return KeyInfo.Write(key with { IsValid = false });
    }

    private static IEnumerable<KeyInfo> Visible(KindRequest request) => AccessKeyQueries.All(request.View)
        .Where(key => request.IsAdministrator || key.User == request.Sender)
        .Select(key => new KeyInfo(
            key.Id, key.User, key.Created, KeyOwner.Find(request.View, key.User)?.Has(key.Binding) == true));

    private static KeyOwner OwnerOf(KindRequest request)
    {
        bool isOwn = request.User.Length == 0 || request.User == ClusterUser.Shown(request.Sender);
        if (!isOwn && !request.IsAdministrator)
        {
            throw new KindCommandException("only an administrator can create an access key for another user")
            {
                IsDenied = true,
            };
        }

        // As in a login, a user of the cluster comes first.
        string name =
            isOwn ? request.Sender : ClusterUsers.Find(request.View, request.User)?.QualifiedName ?? request.User;
        return KeyOwner.Find(request.View, name) ?? throw new KindCommandException(
            name.Length == 0 ? "authentication is disabled, so name the user: quorate s3 key create USER"
            : ClusterUser.IsQualified(name) ? "a user of the cluster needs a password to have access keys"
            : $"the keyspace {request.Keyspace.Name} has no such user; create one with 'quorate user add NAME "
                + $"--keyspace {request.Keyspace.Name}', or grant the keyspace to a user of the cluster");
    }

    private static async ValueTask<IndexReply> ProposeAsync(KindRequest request, IndexCommand command)
    {
        byte[] bytes = (command with { Caller = new IndexCaller(AccessStamp.Read(request.View), Time: 0) }).ToBytes();
        ProposeResult result =
            await request.Node.ProposeAsync(request.Keyspace.Shard, bytes, request.Stop).ConfigureAwait(false);
        if (result.Outcome != RequestOutcome.Done) { throw new KindCommandException(result.Outcome); }
        IndexReply reply = IndexReply.Read(result.Reply.Span);
        return reply.Status switch
        {
            IndexStatus.Ok => reply,
            IndexStatus.AccessChanged => throw new KindCommandException(RequestOutcome.TooBusy) { IsOutdated = true },
            IndexStatus.AlreadyExists => throw new KindCommandException("an access key with this ID already exists"),
            IndexStatus.TooMany => throw new KindCommandException("the keyspace has too many access keys"),
            _ => throw new KindCommandException($"the keyspace refused the change ({reply.Status})"),
        };
    }
}
