using Xunit;

namespace Quorate.Redis.Tests;

/// <summary>Tables of commands with their replies.</summary>
internal static class Steps
{
    /// <summary>Runs lines such as <c>GET a => $1 1</c>, one after the other.</summary>
    public static void Run(StructuresHarness redis, params string[] steps)
    {
        foreach (string step in steps)
        {
            string[] parts = step.Split(" => ");
            Assert.Equal($"{parts[0]} => {parts[1].TrimEnd(' ')}", $"{parts[0]} => {redis.Do(parts[0])}");
        }
    }
}
