namespace Quorate.Doors.Traces;

/// <summary>What a request has waited for outside the node. No moment is counted twice.</summary>
/// <param name="Receive">The wait for the client to send the request.</param>
/// <param name="Send">The wait for the client to read the response.</param>
/// <param name="Chunks">The time that writing or reading the chunks of an object has added.</param>
internal readonly record struct RequestWaits(TimeSpan Receive, TimeSpan Send, TimeSpan Chunks = default);
