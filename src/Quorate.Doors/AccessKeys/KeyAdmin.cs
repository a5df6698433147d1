using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>
/// Serves the commands about access keys in one keyspace. It passes those about the cluster's keys on, and stores the
/// other keys itself. Users manage their own keys, and administrators manage all that the keyspace stores.
/// </summary>
/// <param name="kind">The name of the kind whose machine stores the keys.</param>
internal abstract class KeyAdmin(string kind)
{
    /// <summary>Creates a key. The payload is the secret. Without a user, the key is for the sender.</summary>
    public const string Create = "key-create";

    /// <summary>Creates a key that expires. Earlier releases would ignore the expiry, but refuse this name.</summary>
    public const string CreateExpiring = "key-create-expiring";

    /// <summary>Sets or removes the expiry of a key.</summary>
    public const string Expire = "key-expire";

    /// <summary>Lists the keys that the sender may manage.</summary>
    public const string List = "key-list";

    /// <summary>Deletes a key.</summary>
    public const string Delete = "key-delete";

    /// <summary>The number of keys at which a user can create no more, so that it cannot use up the limit.</summary>
    public const int MaxOwnKeys = 100;

    /// <summary>The refusal of an id that another key has.</summary>
    public const string IdExists = "an access key with this ID already exists";

    /// <summary>The refusal of a repeated import that would remove a key's expiry.</summary>
    public const string HasExpiry =
        "this access key already exists and has an expiry; give --expires-in a duration, or first remove the expiry "
        + "with 'key expire ID --in never'";

    /// <summary>The refusal of a key beyond <see cref="MaxOwnKeys"/>.</summary>
    public static string TooManyOwn => $"a user can create at most {MaxOwnKeys} access keys; delete one first";

    /// <summary>The commands. Each replies with a list of <see cref="KeyInfo"/>.</summary>
    public ImmutableArray<KindCommand> Commands =>
    [
        new(Create, CreateAsync) { IsForEveryUser = true },
        new(CreateExpiring, CreateAsync) { IsForEveryUser = true },
        new(List, request => new(ListOf(request))) { IsForEveryUser = true },
        new(Expire, request => ChangeAsync(request, deletes: false)) { IsForEveryUser = true },
        new(Delete, request => ChangeAsync(request, deletes: true)) { IsForEveryUser = true },
    ];

    /// <summary>Returns the refusal of an id that another key has.</summary>
    protected static KindCommandException IdInUse() => new(IdExists);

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
        AccessKey key = new AccessKey(request.Key, secret, owner.Caller.User, owner.Binding).Expiring(request.Expires);

        // The same key may be stored again: after an unknown outcome, or to make it a key of the cluster.
        List<AccessKey> stored = All(request.View);
        AccessKey? old = stored.Find(one => one.Id == key.Id);
        if (old is not null && (old.User, old.Secret) != (key.User, secret)) { throw IdInUse(); }
        if (old?.Expires is not null && key.Expires is null) { throw new KindCommandException(HasExpiry); }
        if (ClusterUser.IsQualified(key.User) && request.OnClusterKeys is { } onCluster
            && await onCluster().ConfigureAwait(false) is { IsEmpty: false } reply)
        {
            if (old is not null) { await RemoveAsync(request, key.Id).ConfigureAwait(false); }
            return reply;
        }

        if (ClusterKeys.FindCopied(request.View, key.Id) is not null) { throw IdInUse(); }
        if (owner.Binding.IsEmpty)
        {
            throw new KindCommandException("a user of the cluster needs a password to have a key of one keyspace");
        }

        if (!request.IsAdministrator && stored.Count(one => one.User == key.User) >= MaxOwnKeys)
        {
            throw new KindCommandException(TooManyOwn);
        }

        long created = await PutAsync(request, key, replaces: old is not null).ConfigureAwait(false);
        return KeyInfo.Write(Describe(request, key with { Created = created }));
    }

    // The keyspace and the cluster can both have the id. The change then applies to both keys.
    private async ValueTask<ReadOnlyMemory<byte>> ChangeAsync(KindRequest request, bool deletes)
    {
        AccessKey? key = All(request.View).Find(one => one.Id == request.Key && IsVisible(request, one));
        AccessKey? copied = ClusterKeys.FindCopied(request.View, request.Key);
        if (key is not null && deletes) { await RemoveAsync(request, key.Id).ConfigureAwait(false); }
        else if (key is not null)
        {
            key = key.Expiring(request.Expires);
            await PutAsync(request, key, replaces: true).ConfigureAwait(false);
        }

        if ((key is null || copied is not null) && request.OnClusterKeys is { } onCluster
            && await onCluster().ConfigureAwait(false) is { IsEmpty: false } reply)
        {
            return reply;
        }

        if (key is not null) { return KeyInfo.Write(Describe(request, key, exists: !deletes)); }
        if (copied is null || !request.IsAdministrator)
        {
            throw new KindCommandException($"the access key does not exist; see 'quorate {kind} key list'");
        }

        throw new KindCommandException(
            "the access key works in all keyspaces, so only its user or the cluster's root can change it; use "
            + "'quorate user key' as one of them")
        {
            IsDenied = true,
        };
    }

    private ReadOnlyMemory<byte> ListOf(KindRequest request) => KeyInfo.Write(
    [
        .. All(request.View).Concat(ClusterKeys.AllCopied(request.View)).Where(key => IsVisible(request, key))
            .OrderBy(static key => key.Id, StringComparer.Ordinal).Select(key => Describe(request, key)),
    ]);

    private static bool IsVisible(KindRequest request, AccessKey key) =>
        request.IsAdministrator || key.User == request.Sender;

    private static KeyInfo Describe(KindRequest request, AccessKey key, bool exists = true) => KeyInfo.Of(
        key, request.Node.AgreedTime.ToUnixTimeMilliseconds(),
        exists && KeyOwner.Find(request.View, key.User)?.Has(key) == true);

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
            : $"the keyspace {request.Keyspace.Name} has no such user; create one with 'quorate user create NAME "
                + $"--keyspace {request.Keyspace.Name}', or grant the keyspace to a user of the cluster");
    }
}
