using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// The routes below <see cref="FeatureLevel.CrossSlotEffects"/>. A command that can be divided by key is scattered. Any
/// other command with keys of several slots runs alone in <see cref="EarlierCrossSlotRunner"/>, unless it blocks.
/// </summary>
internal static class EarlierRoutes
{
    /// <summary>Says which batches a command may join.</summary>
    public static Batching Classify(RedisSession session, CommandSpec spec, Arguments words) =>
        Takes(session, spec, words) ? Batching.Alone : Batching.InShards;

    /// <summary>True if a batch of one command takes <see cref="Route.EarlierCrossSlot"/>.</summary>
    public static bool Takes(RedisSession session, CommandBatch batch) =>
        batch.First(1) is [var words] && Takes(session, CommandTable.Resolve(words)!, words);

    private static bool Takes(RedisSession session, CommandSpec spec, Arguments words) =>
        spec is { MayCrossSlots: true, Spread: SpreadForm.Whole } && CrossSlotRunner.Serves(session)
        && CommandSlot.Of(spec, words) == CommandSlot.Several && WaitTime.Of(spec, words) is null;
}
