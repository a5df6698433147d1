using System.Collections.Immutable;
using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>Something that was done, by what a picture needs of it.</summary>
/// <param name="Action">What.</param>
/// <param name="Who">To which nodes.</param>
/// <param name="Text">In words.</param>
/// <param name="At">Microseconds since the run began.</param>
/// <param name="Value">The action's number.</param>
internal readonly record struct RunDeed(LabAction Action, ImmutableArray<string> Who, string Text, long At, double Value = 0);

/// <summary>From when to when each fault lasted: steps tell only what was done.</summary>
internal static class RunFaults
{
    // What makes good again what others have done to the same nodes.
    private static readonly ImmutableArray<(string Does, string Ends)> Pairs = [("restart", "kill"), ("restart", "power-cut"), ("resume", "pause")];

    /// <summary>The faults that some deeds come to.</summary>
    /// <param name="deeds">Earliest first.</param>
    public static ImmutableArray<LoadFault> Of(IEnumerable<RunDeed> deeds)
    {
        var faults = new List<(RunDeed Deed, long To)>();
        foreach (RunDeed deed in deeds)
        {
            for (int i = 0; i < faults.Count; i++)
            {
                if (faults[i].To == long.MaxValue && Ends(deed, faults[i].Deed)) { faults[i] = faults[i] with { To = deed.At }; }
            }

            bool isUsualAgain = deed.Action == LabActions.SlowDisk && deed.Value == 0;
            if (isUsualAgain || deed.Action.IsRepair) { continue; }
            faults.Add((deed, deed.Action == LabActions.Reset ? deed.At : long.MaxValue));
        }

        return [.. faults.Select(static fault => new LoadFault(fault.Deed.Text, fault.Deed.At, fault.To))];
    }

    private static bool Ends(in RunDeed deed, in RunDeed fault)
    {
        bool isSame = deed.Who.Length == fault.Who.Length && deed.Who.All(fault.Who.Contains);
        return deed.Action.Do switch
        {
            "mend" => true,
            "mend-node" => fault.Who.Contains(deed.Who[0]),
            "mend-link" => isSame,
            _ => isSame && (deed.Action == fault.Action || Pairs.Contains((deed.Action.Do, fault.Action.Do))),
        };
    }
}
