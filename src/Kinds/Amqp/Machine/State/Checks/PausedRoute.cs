namespace Quorate.Amqp.Machine;

/// <summary>What an administrator must know to resume a paused route, or to delete it.</summary>
/// <param name="Name">Its type and its ends, or the ARN of a subscription.</param>
/// <param name="Author">The user on whose rights it depends.</param>
/// <param name="Lacks">The rights that this user has lost.</param>
public sealed record PausedRoute(string Name, string Author, string Lacks);
