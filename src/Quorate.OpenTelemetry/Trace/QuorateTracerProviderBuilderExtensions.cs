namespace OpenTelemetry.Trace;

/// <summary>Adds the traces of the Quorate packages to OpenTelemetry.</summary>
public static class QuorateTracerProviderBuilderExtensions
{
    /// <summary>Collects the traces of Quorate.Client and Quorate.Workflows.</summary>
    public static TracerProviderBuilder AddQuorateInstrumentation(this TracerProviderBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddSource("Quorate.Client", "Quorate.Workflows");
    }
}
