namespace Quorate.Doors.Host;

/// <summary>A service of AWS that a kind serves.</summary>
/// <param name="Name">Its name in the scope of a signature.</param>
/// <param name="Title">Its name in a sentence.</param>
internal sealed record AwsService(string Name, string Title)
{
    /// <summary>How its values of <c>X-Amz-Target</c> begin, if it has any.</summary>
    public string? Target { get; init; }

    /// <summary>True if it gets unsigned forms, which name their service only in the body.</summary>
    public bool TakesForms { get; init; }

    /// <summary>True if it gets the requests that name no service. Only this service answers web pages.</summary>
    public bool IsDefault { get; init; }

    /// <summary>The name of its kind. It is null for a service that Quorate lacks.</summary>
    public string? Kind { get; init; }

    /// <summary>A sentence that says where this member serves it.</summary>
    public string Advice { get; init; } = "";
}
