using Quorate.Core;
using Quorate.S3.Machine.Backup;
using Quorate.S3.Machine.Index;
using Quorate.S3.Machine.Volumes;
using Quorate.StateMachines;

namespace Quorate.S3.Machine;

/// <summary>Describes S3 keyspaces to shared code.</summary>
public static class S3Kind
{
    /// <summary>The kind.</summary>
    public static MachineKind Machine { get; } =
        new(5, "s3", FeatureLevel.ObjectKeyspaces, static (_, _) => new IndexMachine())
        {
            AccessRows = new IndexAccessRows(),
            Dumps = new IndexDumpContent(),
            Volumes = VolumeMachine.Kind,
            Contents = "buckets",
            WhyOneGroup = "the index cannot be split yet, and large objects are spread over volumes anyway",
        };
}
