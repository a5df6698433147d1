using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>Creates, lists and deletes access keys. Users manage their own, and administrators manage all.</summary>
/// <param name="kind">The name of the kind whose machine stores the keys.</param>
internal abstract class KeyAdmin(string kind)
{
    /// <summary>Creates a key. The payload is the secret. Without a user, the key is for the sender.</summary>
    public const string Create = "key-create";

    /// <summary>Lists the keys that the sender may manage.</summary>
    public const string List = "key-list";

    /// <summary>Deletes a key.</summary>
    public const string Delete = "key-delete";

    private const int MaxOwnKeys = 100; // One user must not use up the keyspace's limit.

    /// <summary>The commands. Each replies with a list of <see cref="KeyInfo"/>.</summary>
    public ImmutableArray<KindCommand> Commands =>
    [
        new(Create, CreateAsync) { IsForEveryUser = true },
        new(List, request => new(KeyInfo.Write(Visible(request)))) { IsForEveryUser = true },
        new(Delete, DeleteAsync) { IsForEveryUser = true },
    ];

    /// <summary>Returns the refusal of an id that another key has.</summary>
    protected static KindCommandException IdInUse() => new("an access key with this ID already exists");

    /// <summary>Returns the refusal of a key beyond <see cref="AccessKey.MaxCount"/>.</summary>
    protected static KindCommandException TooMany() => new("the keyspace has too many access keys");

    /// <summary>Returns the refusal that makes the server check the sender again and repeat the call.</summary>
    protected static KindCommandException Outdated() => new(RequestOutcome.TooBusy) { IsOutdated = true };

    /// <summary>Proposes a command to the keyspace's first shard, and returns the reply.</summary>
    protected static async ValueTask<ReadOnlyMemory<byte>> ProposeAsync(KindRequest request, byte[] command)
    {
        ProposeResult result =
            await request.Node.ProposeAsync(request.Keyspace.Shard, command, request.Stop).ConfigureAwait(false);
        return result.Outcome == RequestOutcome.Done ? result.Reply : throw new KindCommandException(result.Outcome);
    }

    /// <summary>Returns all keys in the order of their ids.</summary>
    protected abstract List<AccessKey> All(IStoreReader view);

    /// <summary>Stores a key unless the request's view is outdated, and returns its creation time.</summary>
    protected abstract ValueTask<long> PutAsync(KindRequest request, AccessKey key, bool replaces);

    /// <summary>Deletes a key unless the request's view is outdated.</summary>
    protected abstract ValueTask RemoveAsync(KindRequest request, string id);

    private async ValueTask<ReadOnlyMemory<byte>> CreateAsync(KindRequest request)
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
        bool isSame = All(request.View).Any(old => old.Id == key.Id && old.User == key.User && old.Secret == secret);
        long created = await PutAsync(request, key, replaces: isSame).ConfigureAwait(false);
        return KeyInfo.Write(new KeyInfo(key.Id, key.User, created, IsValid: true));
    }

    private async ValueTask<ReadOnlyMemory<byte>> DeleteAsync(KindRequest request)
    {
        KeyInfo key = Visible(request).FirstOrDefault(one => one.Id == request.Key)
            ?? throw new KindCommandException($"the access key does not exist; see 'quorate {kind} key list'");
        await RemoveAsync(request, key.Id).ConfigureAwait(false);
        return KeyInfo.Write(key with { IsValid = false });
    }

    private IEnumerable<KeyInfo> Visible(KindRequest request) => All(request.View)
        .Where(key => request.IsAdministrator || key.User == request.Sender)
        .Select(key => new KeyInfo(
            key.Id, key.User, key.Created, KeyOwner.Find(request.View, key.User)?.Has(key.Binding) == true));

    private KeyOwner OwnerOf(KindRequest request)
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
            name.Length == 0 ? $"authentication is disabled, so name the user: quorate {kind} key create USER"
            : ClusterUser.IsQualified(name) ? "a user of the cluster needs a password to have access keys"
            : $"the keyspace {request.Keyspace.Name} has no such user; create one with 'quorate user create NAME "
                + $"--keyspace {request.Keyspace.Name}', or grant the keyspace to a user of the cluster");
    }
}
