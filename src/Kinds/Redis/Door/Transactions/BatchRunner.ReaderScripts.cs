using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

// The script of a user who only reads runs as a draft, also without shards, so that no log waits for it.
internal sealed partial class BatchRunner
{
    private bool IsReaderScript =>
        _hasScripts && Batch.Count == 1 && session.Access.DraftsScripts && ScriptRoutes.Concerns(_specs[^1]);

    private async ValueTask<bool> RunReaderScriptAsync(ShardId first)
    {
        (CommandSpec spec, Arguments words) = (_specs[^1], Batch.First(1)[0]);
        string? refusal = IsScattered && CommandSlot.Of(spec, words) == CommandSlot.Several
            ? CommandSlot.Crossed
            : await session.Access.ObjectionToUserAsync(first).ConfigureAwait(false);
        if (refusal is not null) { return RefuseUser(refusal); }
        _hasUnseen = true;

        // A draft stores no script, but EVALSHA must find it on every member.
        if (spec.Name is "eval" or "eval_ro" && session.Access.Caller.Judge(spec, words) is null
            && LacksScript(first, words[1]))
        {
            await _keyspace.ShardClient.ProposeOrWaitAsync(first, RecentScripts.LoadCommand(words[1]))
                .ConfigureAwait(false);
        }

        return await RunCrossSlotAsync().ConfigureAwait(false);
    }

    private bool LacksScript(ShardId first, ReadOnlySpan<byte> script)
    {
        using IReadView? view = _keyspace.ShardClient.OpenNow(first);
        try
        {
            return view is null || !new StructureReader(view, clock: 0, unixTime: 0, seed: 0).HasScript(script);
        }
        catch (CorruptFileException damage)
        {
            _keyspace.ReportDamage(damage, first);
            return true;
        }
    }
}
