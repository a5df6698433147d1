using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>One command of a batch, or a transaction from its MULTI to its EXEC.</summary>
/// <param name="Spec">Its first command.</param>
/// <param name="Route">The route that it takes alone.</param>
/// <param name="Shard">The shard of <see cref="Route.OneShard"/>.</param>
/// <param name="Count">The number of its commands.</param>
/// <param name="Bytes">Their size.</param>
/// <param name="MayDraft">True if it may share a draft with its neighbours.</param>
internal readonly record struct PipelineUnit(
    CommandSpec Spec, Route Route, KeyspaceGroup Shard, int Count, int Bytes, bool MayDraft)
{
    /// <summary>True for a transaction.</summary>
    public bool IsTransaction => Count > 1;

    /// <summary>True if one request can run this unit and a later one in their order.</summary>
    public bool SharesStepWith(in PipelineUnit later) => Route == Route.OneShard
        ? later.Route == Route.OneShard && later.Shard.Shard == Shard.Shard
        : Spec == later.Spec && Spec.Name == "script|load";
}
