using Quorate.Client;

namespace Quorate.Workflows.Runs;

/// <summary>What became of a write.</summary>
/// <param name="IsWritten">The run is as it was to be; else it is as somebody else, or nobody, has left it.</param>
/// <param name="Run">As it is now; null: it has ended, or was deleted.</param>
/// <param name="Revision">Of its last change; if it is the one that the write was for, the step's own conditions did not hold.</param>
internal readonly record struct WriteResult(bool IsWritten, RunRecord? Run, long Revision);

/// <summary>
/// Runs in the cluster. Each change of a run is one transaction that compares the revision of the change before: of two instances that take a run for
/// theirs only one gets through, and a transaction that is sent twice happens once.
/// </summary>
internal sealed class RunStore(QuorateClient client, WorkflowOptions options)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    // How much longer than they must be ended runs are kept at most, so that many can share a lease.
    private static readonly TimeSpan MostExtra = TimeSpan.FromMinutes(10);

    /// <summary>Instances and runs under way, but not those that have ended: what an instance follows.</summary>
    public KeyRange Active => KeyRange.Between($"{options.Prefix}instances/", $"{options.Prefix}runs0"); // '0' comes after '/'.

    public Blob InstanceKey(string instance) => $"{options.Prefix}instances/{instance}";

    public Blob ActiveKey(RunKey run) => $"{options.Prefix}runs/{run}";

    public Blob EndedKey(RunKey run) => $"{options.Prefix}ended/{run}";

    /// <summary>Which instance a key of <see cref="Active"/> is; null: it is none. They come before the runs.</summary>
    public string? InstanceOf(Blob key) => Behind("instances/", key);

    /// <summary>Which run a key of <see cref="Active"/> is; null: none.</summary>
    public RunKey? RunOf(Blob key) => Behind("runs/", key)?.Split('/') is [{ Length: > 0 } workflow, { Length: > 0 } id] ? new(workflow, id) : null;

    /// <summary>Creates it, unless there is one of that id, under way or ended: then it is that one.</summary>
    public async Task<RunRecord> CreateAsync(RunKey key, RunRecord run, CancellationToken cancellationToken)
    {
        Blob value = run.ToBlob();
        Txn txn = Txn
            .If(Compare.Missing(ActiveKey(key)), Compare.Missing(EndedKey(key)))
            .Then(Op.Put(ActiveKey(key), value))
            .Else(Op.Get(ActiveKey(key)), Op.Get(EndedKey(key)));
        TxnResult answer = await CommitAsync(txn, cancellationToken).ConfigureAwait(false);
        return answer.Succeeded ? run : Found(answer) is { } found ? Checked(found) : run;
    }

    /// <summary>The run, the revision of its last change, and that of the store when it was read; null: there is none.</summary>
    public async Task<(RunRecord Run, long Revision, long Seen)?> FindAsync(RunKey key, CancellationToken cancellationToken)
    {
        TxnResult answer = await client.Kv.CommitAsync(Txn.Do(Op.Get(ActiveKey(key)), Op.Get(EndedKey(key))), cancellationToken).ConfigureAwait(false);
        return Found(answer) is { } item ? (Checked(item), item.ModRevision, answer.Revision) : null;
    }

    /// <summary>Waits until a run that was under way when it was read has changed, or ended.</summary>
    /// <param name="key">Which.</param>
    /// <param name="seen">The store's revision then. Not that of the run's last change: that may be compacted long since, and cannot be watched from.</param>
    /// <param name="cancellationToken">Stops it.</param>
    public async Task WaitForChangeAsync(RunKey key, long seen, CancellationToken cancellationToken)
    {
        try
        {
            var later = new WatchOptions { StartRevision = seen + 1 };
            await foreach (WatchBatch batch in client.WatchAsync(ActiveKey(key), later, cancellationToken).ConfigureAwait(false))
            {
                if (!batch.Events.IsEmpty) { return; }
            }
        }
        catch (CompactedException)
        {
            // Look again.
        }
    }

    /// <summary>Takes a run over, if its owner is gone.</summary>
    public Task<WriteResult> TakeAsync(RunKey key, long revision, RunRecord run, string instance, CancellationToken stop)
    {
        Compare[] ownerIsGone = run.Owner is { } owner ? [Compare.Missing(InstanceKey(owner))] : [];
        RunRecord taken = run with { Owner = instance, Error = run.Error == RunRecord.Stranded ? null : run.Error };
        return WriteAsync(key, revision, taken, ownerIsGone, [], stop);
    }

    /// <summary>Changes a run, with whatever else a step wants to compare and write. Goes on until an answer tells what became of it.</summary>
    /// <exception cref="RefusedException">What the step wants to write is refused; nothing happened.</exception>
    /// <exception cref="QuorateException">Not patient: it did not succeed.</exception>
    /// <exception cref="OperationCanceledException">Stopped; it may have happened.</exception>
    public async Task<WriteResult> WriteAsync(
        RunKey key, long revision, RunRecord run, IReadOnlyCollection<Compare> compares, IReadOnlyCollection<Op> operations, CancellationToken stop,
        bool isPatient = true)
    {
        Blob value = run.ToBlob();
        while (true)
        {
            try
            {
                TxnResult answer = run.HasEnded
                    ? await KeepAsync(put => ChangeAsync(Op.Delete(ActiveKey(key)), Op.Put(EndedKey(key), value, put)), stop).ConfigureAwait(false)
                    : await ChangeAsync(Op.Put(ActiveKey(key), value)).ConfigureAwait(false);
                if (answer.Succeeded) { return new(true, run, answer.Revision); }
                if (Found(answer) is not { } found) { return new(false, null, answer.Revision); }
                // The answer to an earlier attempt was lost: nobody else writes the same.
                if (found.Value == value) { return new(true, run, found.ModRevision); }
                bool isActive = found.Key == ActiveKey(key);
                return new(false, isActive ? RunRecord.Parse(found.Value) : null, found.ModRevision);
            }
            catch (RefusedException e) when (e.Outcome == Outcome.NothingHappened && operations.Count > 0)
            {
                throw;
            }
            catch (QuorateException) when (isPatient)
            {
                await Task.Delay(Pause, stop).ConfigureAwait(false);
            }
        }

        Task<TxnResult> ChangeAsync(params Op[] writes) => client.Kv.CommitAsync(
            Txn
                .If(Compare.ModRevision(ActiveKey(key), Relation.Equal, revision)).And([.. compares])
                .Then(writes).Then([.. operations])
                .Else(Op.Get(ActiveKey(key)), Op.Get(EndedKey(key))),
            stop);
    }

    // Sent once more if nobody knows whether it happened: it compares that there is no such run, so it cannot happen twice.
    private async Task<TxnResult> CommitAsync(Txn txn, CancellationToken cancellationToken)
    {
        try
        {
            return await client.Kv.CommitAsync(txn, cancellationToken).ConfigureAwait(false);
        }
        catch (OutcomeUnknownException)
        {
            return await client.Kv.CommitAsync(txn, cancellationToken).ConfigureAwait(false);
        }
    }

    private Task<TxnResult> KeepAsync(Func<PutOptions, Task<TxnResult>> write, CancellationToken stop)
    {
        TimeSpan extra = options.Retention / 8 < MostExtra ? options.Retention / 8 : MostExtra;
        return client.Leases.ShareAsync(options.Retention, options.Retention + extra, write, stop);
    }

    private string? Behind(string kind, Blob key)
    {
        string text = key.ToString();
        string start = options.Prefix + kind;
        return text.StartsWith(start, StringComparison.Ordinal) ? text[start.Length..] : null;
    }

    private static KeyValue? Found(TxnResult answer) => answer.Results.SelectMany(static result => result.Get!.Items).FirstOrDefault();

    private static RunRecord Checked(KeyValue item) => RunRecord.Parse(item.Value) ??
        throw new InvalidDataException($"the key '{item.Key}' does not hold a workflow run; another program wrote it");
}
