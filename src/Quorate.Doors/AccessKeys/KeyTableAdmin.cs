using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>Manages the keys of an <see cref="AccessKeyTable"/>.</summary>
/// <param name="kind">The name of the kind whose machine stores the keys.</param>
/// <param name="keys">The kind's access keys.</param>
internal abstract class KeyTableAdmin(string kind, AccessKeyTable keys) : KeyAdmin(kind)
{
    /// <inheritdoc/>
    protected override List<AccessKey> All(IStoreReader view) => keys.All(view);

    /// <inheritdoc/>
    protected override ValueTask<long> PutAsync(KindRequest request, AccessKey key, bool replaces)
    {
        AccessKey? old = keys.Find(request.View, key.Id);
        return old is null || replaces ? ChangeAsync(request, Change(request, old, key)) : throw IdInUse();
    }

    /// <inheritdoc/>
    protected override async ValueTask RemoveAsync(KindRequest request, string id) =>
        await ChangeAsync(request, Change(request, keys.Find(request.View, id), next: null)).ConfigureAwait(false);

    /// <summary>Proposes a change, and returns its time in Unix milliseconds.</summary>
    protected abstract ValueTask<long> ChangeAsync(KindRequest request, AccessKeyChange change);

    private static AccessKeyChange Change(KindRequest request, AccessKey? old, AccessKey? next)
    {
        KvAuthState users = AuthQueries.State(request.View);
        return new(old, next, users.IsEnabled, users.Revision);
    }
}
