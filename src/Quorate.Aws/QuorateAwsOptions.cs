namespace Quorate.Aws;

/// <summary>The options of <see cref="QuorateAwsExtensions.UseQuorate"/>.</summary>
public sealed class QuorateAwsOptions
{
    /// <summary>How long a member may take to answer a health check. Default: 5 seconds; at most a day.</summary>
    public TimeSpan MemberTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A PEM file with the root certificates to trust for HTTPS. Default: those of the system.</summary>
    public string? CaFile { get; init; }

    /// <summary>The clock of the health checks, which a test can replace.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
