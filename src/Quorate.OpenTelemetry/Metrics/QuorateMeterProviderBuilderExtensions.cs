namespace OpenTelemetry.Metrics;

/// <summary>Adds the metrics of the Quorate packages to OpenTelemetry.</summary>
public static class QuorateMeterProviderBuilderExtensions
{
    /// <summary>Collects the metrics of Quorate.Client and Quorate.AspNetCore.</summary>
    public static MeterProviderBuilder AddQuorateInstrumentation(this MeterProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddMeter("Quorate.Client", "Quorate.AspNetCore");
    }
}
