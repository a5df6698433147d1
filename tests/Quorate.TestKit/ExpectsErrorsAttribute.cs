namespace Quorate.TestKit;

/// <summary>Names the error events that a test causes on purpose. Any other error in a server's log fails it.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class ExpectsErrorsAttribute(params string[] events) : Attribute
{
    public IReadOnlyList<string> Events => events;
}
