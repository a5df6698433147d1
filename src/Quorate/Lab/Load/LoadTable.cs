using System.Collections.Immutable;
using Quorate.Amqp.Verbs;
using Quorate.Checking.Live;
using Quorate.DynamoDb.Verbs;
using Quorate.Kafka.Verbs;
using Quorate.Lab.Transfers;
using Quorate.Redis.Verbs;
using Quorate.S3.Verbs;

namespace Quorate.Lab.Load;

/// <summary>The loads of the lab. The page, the routes and the run files all use this table.</summary>
internal static class LoadTable
{
    /// <summary>In the order in which the page shows them.</summary>
    public static readonly ImmutableArray<LoadType> All =
    [
        EtcdLabLink.Load, RedisLabLink.Load, KafkaLabLink.Load, S3LabLink.Load, DynamoDbLabLink.Load, AmqpLabLink.Load,
        SqsLabLink.Load, TransferLoad.Load,
    ];

    /// <summary>Returns the load of valid settings.</summary>
    public static LoadType Of(LoadSettings settings) => All.First(load => load.Name == settings.Name);

    /// <summary>Says why no lab can run these settings, or returns null.</summary>
    public static string? ProblemOf(LoadSettings settings) =>
        All.All(load => load.Name != settings.Name)
            ? $"load: 'name' is '{settings.Name}'; it must be one of "
                + $"{string.Join(", ", All.Select(static load => load.Name))}."
        : settings is { HasEventualReads: true, Name: not LoadSettings.DefaultName }
            ? $"load: only the load {LoadSettings.DefaultName} has eventual reads. Set 'reads' to linearizable."
        : null;

    /// <summary>Says why the simulation cannot run these settings, or returns null.</summary>
    public static string? ProblemInSimulation(LoadSettings settings) => ProblemOf(settings) ?? settings switch
    {
        { Name: not LoadSettings.DefaultName } =>
            $"The simulation has only the load {LoadSettings.DefaultName}. "
            + $"The load {settings.Name} needs real processes.",
        { HasPlantedBug: true } => "The planted bug needs real processes. The simulation has 'models' instead.",
        _ => null,
    };
}
