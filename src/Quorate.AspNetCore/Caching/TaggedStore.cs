using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.AspNetCore;

/// <summary>What the store says of a key.</summary>
/// <param name="IsAnswered">False: the cluster is out of reach.</param>
/// <param name="Revision">Of the store, when it was read.</param>
/// <param name="Entry">Null: there is none, or it has ended or was evicted by then.</param>
internal readonly record struct Lookup(bool IsAnswered, long Revision, CacheEntry? Entry);

/// <summary>Entries with tags, shared by all instances. An eviction is one write, whatever it evicts, and also hits what is being made meanwhile.</summary>
internal sealed class TaggedStore : IDisposable
{
    private readonly AppSpace _space;
    private readonly CacheCalls _calls;
    private readonly string _entries;

    /// <summary>Begins to follow evictions.</summary>
    /// <param name="space">Where the keys lie.</param>
    /// <param name="folder">Of the keys, with its version.</param>
    /// <param name="options">Of the cache.</param>
    /// <param name="logger">Of the cache.</param>
    public TaggedStore(AppSpace space, string folder, QuorateCacheOptions options, ILogger logger)
    {
        _space = space;
        _calls = new CacheCalls(options, space.Time, logger);
        _entries = $"{space.Prefix}{folder}/entries/";
        Evictions = new Evictions(space, _calls, $"{space.Prefix}{folder}/evicted/");
    }

    /// <summary>What was evicted.</summary>
    public Evictions Evictions { get; }

    /// <summary>Reads an entry, and in the same step whether this instance knows of all evictions.</summary>
    public async Task<Lookup> FindAsync(string key, CancellationToken cancellationToken)
    {
        Txn read = Txn.Do(Op.Get(_entries + key), Op.Get(Evictions.Last));
        (bool isAnswered, TxnResult? found) = await _calls.TryAsync(stop => _space.Client.Kv.CommitAsync(read, stop), cancellationToken).ConfigureAwait(false);
        if (!isAnswered) { return default; }
        CacheEntry? entry = CacheEntry.Read(found!.Results[0].Get!.Items.FirstOrDefault(), _space.Time.GetUtcNow());
        long last = found.Results[1].Get!.Items.FirstOrDefault()?.ModRevision ?? 0;
        bool isValid = entry is not null && await Evictions.HasSeenAsync(last).ConfigureAwait(false) && !Evictions.IsAnyNewer(TagsOf(entry.Header), entry.Header.Seen);
        return new(true, found.Revision, isValid ? entry : null);
    }

    /// <summary>Stores an entry, unless its key was removed after the revision that it has seen.</summary>
    public async Task KeepAsync(string key, CacheEntry entry, TimeSpan lifetime, CancellationToken cancellationToken)
    {
        if (!Fits(entry)) { return; }
        Compare isNotRemoved = Compare.ModRevision(Evictions.MarkOfKey(key), Relation.Less, entry.Header.Seen + 1);
        await _calls.TryAsync(
            stop => _space.KeepAsync(
                lifetime, put => _space.Client.Kv.CommitAsync(Txn.If(isNotRemoved).Then(Op.Put(_entries + key, entry.ToBlob(), put)), stop), stop),
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stores an entry in place of whatever any instance has under that key.</summary>
    /// <returns>The revision from which on it counts; null: it was not stored.</returns>
    public async Task<long?> ReplaceAsync(string key, CacheEntry entry, TimeSpan lifetime, CancellationToken cancellationToken)
    {
        bool fits = Fits(entry);
        (bool isAnswered, long revision) = await _calls.TryAsync(
            async stop =>
            {
                // Evictions from before do not concern it.
                long now = (await _space.Client.Kv.RangeAsync(Evictions.Last, null, stop).ConfigureAwait(false)).Revision;
                Blob value = (entry with { Header = entry.Header with { Seen = now } }).ToBlob();
                return await _space.KeepAsync(
                    lifetime,
                    put => RemoveAsync(key, fits ? Op.Put(_entries + key, value, put) : Op.Delete(_entries + key), stop),
                    stop).ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);
        return isAnswered ? revision : null;
    }

    /// <summary>Removes a key, here and from the memory of all instances.</summary>
    /// <exception cref="QuorateException">It is not certain that it was done.</exception>
    public Task RemoveAsync(string key, CancellationToken cancellationToken) => RemoveAsync(key, Op.Delete(_entries + key), cancellationToken);

    /// <summary>Evicts all entries that have a tag, and those that are being made.</summary>
    /// <exception cref="QuorateException">It is not certain that it was done.</exception>
    public Task EvictAsync(string tag, CancellationToken cancellationToken) =>
        Evictions.PutAsync(Evictions.MarkOfTag(tag), 2 * Evictions.MostLifetime, null, cancellationToken);

    /// <summary>The marks that evict an entry by its tags.</summary>
    public IEnumerable<Blob> TagsOf(EntryHeader header) => (header.Tags ?? []).Append(Evictions.Everything).Select(Evictions.MarkOfTag);

    public void Dispose() => Evictions.Dispose();

    private Task<long> RemoveAsync(string key, Op also, CancellationToken cancellationToken) =>
        Evictions.PutAsync(Evictions.MarkOfKey(key), 3 * Evictions.MostLocalLifetime, also, cancellationToken);

    private bool Fits(CacheEntry entry)
    {
        if (entry.Fits) { return true; }
        _calls.Failed($"an entry of {entry.Body.Length} bytes was not stored; the maximum is {CacheEntry.MostBytes}");
        return false;
    }
}
